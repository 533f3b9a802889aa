using System.Collections;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;
using PresenceTracker.Errors;
using PresenceTracker.Host.Tokens;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Host;

/// <summary>Puts the node together: the tracker, its HTTP API and hub, health, metrics.</summary>
internal static partial class HostApplication
{
    // ASP.NET Core's own setting.
    private const string AllowedHosts = "AllowedHosts";

    // Streams and hub connections end when the stop begins; what is left after this is cut off.
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(8);

    // They log what they also throw, with a stack trace; the program says it in one line.
    private static readonly string[] SpeakOfStart =
    [
        "Microsoft.Extensions.Hosting.Internal.Host",
        "Microsoft.AspNetCore.Server.Kestrel",
        "Akka.Remote",
    ];

    /// <exception cref="HostStartException">
    /// An argument or an option cannot be used; names all, so that one start is enough to find them.
    /// </exception>
    public static WebApplication Build(IReadOnlyList<string> arguments, Action<IServiceCollection>? replaceServices = null)
    {
        var builder = SettingsFile.CreateBuilder();
        var settings = ReadSettings(builder, arguments);
        if (settings.AllowedHosts is { } hosts)
            builder.Configuration[AllowedHosts] = hosts;
        FrameworkSettings.PassOverEmptyLevels(builder.Configuration);
        builder.WebHost.UseUrls(AnyAddressUrls.Fit(settings.Urls, settings.NodePublicHost));
        builder
            .WebHost.ConfigureKestrel(kestrel => kestrel.AddServerHeader = false)
            .ConfigureKestrel(RequestLimitsMiddleware.RaiseKestrelLimits)
            .ConfigureKestrel(kestrel => RenewedCertificate.Follow(kestrel, builder.Configuration));
        WebApplication? app = null;
        FilterLogs(builder, () => app is { Lifetime.ApplicationStarted.IsCancellationRequested: true });
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = ShutdownTimeout);
        builder.Services.AddPresenceTracker(settings.ApplyTo);
        builder.Services.AddPresenceApi(api =>
        {
            // With user tokens, a missing key must close the backend's endpoints instead of opening them.
            api.ApiKey = settings.ApiKey ?? (settings.Tokens is null ? null : RandomNumberGenerator.GetHexString(64));
            api.PreviousApiKey = settings.PreviousApiKey;
            api.EventStreamsMax = settings.EventStreamsMax;
        });
        builder.Services.AddSignalR(signalR => signalR.AddFilter<HubFaultLog>()).AddMessagePackProtocol().AddPresence(settings.ApplyTo);
        builder.Services.AddSingleton(settings);
        builder.Services.AddSingleton<IConnectionListenerFactory, ListenerFactory>();

        // Who has read from a connection goes on with what it says, instead of waking another thread for that. ASP.NET Core calls it unsafe
        // for applications that block; nothing here does.
        builder.Services.Configure<SocketTransportOptions>(sockets => sockets.UnsafePreferInlineScheduling = true);

        // By default, Kestrel reads 1 MiB ahead for each client that sends faster than its calls are handled.
        builder.Services.Configure<SocketTransportOptions>(sockets => sockets.MaxReadBufferSize = 64 * 1024);
        builder.Services.AddCors(cors =>
            cors.AddDefaultPolicy(policy =>
                policy.SetIsOriginAllowed(settings.AllowsOrigin).AllowAnyHeader().AllowAnyMethod().AllowCredentials()
            )
        );
        builder.Services.AddHostedService<StartNotice>().AddHostedService<SecretFiles>();
        if (settings.Tokens is { } tokens)
            TokenAuthentication.AddTo(builder.Services, tokens);
        if (settings is { WebhookUrl: { } url, WebhookSecret: not null })
        {
            builder.Services.AddHostedService(services => new WebhookService(
                url,
                () => settings.WebhookSecrets,
                services.GetRequiredService<Tracker>(),
                services.GetRequiredService<ILogger<WebhookSender>>()
            ));
        }

        builder.Services.AddOpenApi(OpenApiDescription.Configure);
        settings.Telemetry.AddTo(builder.Services);

        replaceServices?.Invoke(builder.Services);
        app = builder.Build();
        Serve(app, settings);
        return app;
    }

    /// <exception cref="HostStartException">An argument or an option is invalid.</exception>
    public static HostSettings ReadSettings(IReadOnlyList<string> arguments)
    {
        var builder = SettingsFile.CreateBuilder();
        using (builder.Configuration)
            return ReadSettings(builder, arguments);
    }

    private static HostSettings ReadSettings(WebApplicationBuilder builder, IReadOnlyList<string> arguments)
    {
        List<string> faults = [];
        List<SecretFile> secretFiles = [];
        builder.Configuration.AddInMemoryCollection(HostArguments.FromEnvironment(Variables(), faults, secretFiles));
        var given = HostArguments.Parse(arguments, faults);
        builder.Configuration.AddInMemoryCollection(given);
        SettingsFile.AddNamedFile(builder.Configuration);

        // An argument overrides the file.
        foreach (var file in secretFiles.Where(file => !given.ContainsKey(file.Option.Key)))
            builder.Services.AddSingleton(file);

        var settings = HostSettings.From(builder.Configuration, faults);
        AddFaultsOfOthers(builder.Configuration, settings, faults);
        return faults.Count == 0 ? settings : throw new HostStartException(string.Join("; ", faults));
    }

    private static void FilterLogs(WebApplicationBuilder builder, Func<bool> hasStarted)
    {
        var levels = builder.Configuration.GetSection("Logging:LogLevel");
        foreach (var category in SpeakOfStart)
        {
            // As it is set for the category or for its family.
            var wanted = levels.GetValue<LogLevel?>(category) ?? levels.GetValue(category.Split('.')[0], LogLevel.Warning);
            builder.Logging.AddFilter(category, level => level >= wanted && hasStarted());
        }

        builder.Logging.AddFilter(HubFaultLog.ReplacedCategory, LogLevel.None);

        // Without user tokens, any client of the Host may use any presence key. That is intended, so it needs no warning.
        builder.Logging.AddFilter("PresenceTracker.SignalR.Access", LogLevel.Error);

        // The Host has its own check: by default it does not start without a credential if other machines can reach it.
        builder.Logging.AddFilter("PresenceTracker.SignalR.Http.ApiKeyNotice", LogLevel.Error);

        // ASP.NET Core logs each request with its query, where browsers send their token. Only naming the category itself enables that.
        const string Requests = "Microsoft.AspNetCore.Hosting.Diagnostics";
        if (levels[Requests] is null && builder.Configuration[$"Logging:Console:LogLevel:{Requests}"] is null)
        {
            // A rule for a provider overrides every rule without one.
            builder.Logging.AddFilter(Requests, LogLevel.Warning).AddFilter<ConsoleLoggerProvider>(Requests, LogLevel.Warning);
        }
    }

    private static void Serve(WebApplication app, HostSettings settings)
    {
        // Routing comes second, or a path base such as /rooms would match one of our own routes first.
        if (settings.PathBase is { Length: > 0 } pathBase)
            app.UsePathBase(pathBase).UseRouting();
        app.UseExceptionHandler(new ExceptionHandlerOptions { ExceptionHandler = HostProblems.WriteAsync });
        app.UseStatusCodePages(context => HostProblems.WriteAsync(context.HttpContext)).UseMiddleware<RequestLimitsMiddleware>();
        app.UsePage();
        app.UseCors().UseMiddleware<OriginMiddleware>();
        if (settings.Tokens is not null)
            app.UseAuthentication().UseMiddleware<TokenGate>();
        app.MapPresenceApi();

        // The page's files have no data, and its data needs the API key.
        app.MapPresencePage("/rooms").WithMetadata(EndpointAccess.Anyone);
        IEndpointConventionBuilder[] connections =
        [
            app.MapPresenceHub("/hubs/presence", hub => hub.AllowStatefulReconnects = true).WithMetadata(EndpointAccess.Users),
            app.MapPresenceSocket().WithMetadata(EndpointAccess.Users),
            // supabase-js sends the user's token with each join.
            app.MapPresenceSocket("/realtime/v1/websocket").WithMetadata(EndpointAccess.Anyone),
        ];
        foreach (var endpoint in connections.Where(_ => settings.Tokens is null))
            endpoint.RequirePresenceApiKey();
        app.MapHealth();
        app.MapOpenApi().WithMetadata(EndpointAccess.Anyone);
        app.MapPrometheusScrapingEndpoint();
    }

    /// <summary>Starts it: the node first, then HTTP.</summary>
    /// <exception cref="HostStartException">
    /// A setting cannot be used, or the node cannot listen or a URL cannot be served, for example because its port is taken.
    /// </exception>
    /// <exception cref="OperationCanceledException">A stop was asked for meanwhile.</exception>
    public static async Task StartAsync(WebApplication app)
    {
        foreach (var variable in HostArguments.Unknown(Variables()))
        {
            IgnoresVariable(app.Logger, variable, HostArguments.Help);
        }

        foreach (var variable in HostArguments.Quoted(Variables()))
        {
            TakesQuotes(app.Logger, variable);
        }

        if (SettingsFile.Unread(Environment.CurrentDirectory) is { } file)
        {
            IgnoresFile(app.Logger, file, AppContext.BaseDirectory);
        }

        try
        {
            _ = app.Services.GetRequiredService<PresenceNode>();
            await app.StartAsync();
        }
        catch (NodeStartException refused)
        {
            throw StartFaults.From(refused);
        }
        catch (Exception refused) when (refused is CryptographicException or FileNotFoundException or DirectoryNotFoundException)
        {
            throw new HostStartException(
                $"{refused.Message} (check the certificate settings under Kestrel:Certificates or Kestrel:Endpoints)"
            );
        }
        catch (Exception refused) when (refused is IOException or SocketException or FormatException or InvalidOperationException)
        {
            throw new HostStartException($"{refused.Message} (option: {HostOption.Urls.Argument})");
        }
    }

    /// <summary>What the library, the hub and Kestrel would refuse later, one after the other.</summary>
    private static void AddFaultsOfOthers(IConfiguration configuration, HostSettings settings, List<string> faults)
    {
        var options = new PresenceTrackerOptions();
        settings.ApplyTo(options);
        faults.AddRange(options.Faults().Select(StartFaults.Of));
        var services = new ServiceCollection();
        services.AddSignalR().AddPresence(settings.ApplyTo);
        using var provider = services.BuildServiceProvider();
        try
        {
            _ = provider.GetRequiredService<IOptions<PresenceHubOptions>>().Value;
        }
        catch (OptionsValidationException refused)
        {
            faults.AddRange(refused.Failures.Select(failure => $"{failure} (section {HostOption.Section}:hub)"));
        }

        var certificates = configuration
            .GetSection("Kestrel:Certificates")
            .GetChildren()
            .Concat(configuration.GetSection("Kestrel:Endpoints").GetChildren().Select(endpoint => endpoint.GetSection("Certificate")));
        faults.AddRange(
            from certificate in certificates
            where certificate["Path"] is { Length: > 0 }
            let file = Path.Combine(AppContext.BaseDirectory, certificate["Path"]!)
            where !File.Exists(file)
            select $"{certificate.Path}:Path {file}: the file does not exist"
        );
    }

    private static IEnumerable<KeyValuePair<string, string?>> Variables() =>
        Environment
            .GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .Select(variable => KeyValuePair.Create((string)variable.Key, (string?)variable.Value));

    [LoggerMessage(4301, LogLevel.Warning, "Ignoring the environment variable {Variable}, which is not an option. See {Help}")]
    private static partial void IgnoresVariable(ILogger logger, string variable, string help);

    [LoggerMessage(4302, LogLevel.Warning, "The quotes in {Variable} are part of its value. Docker's --env-file does not remove them")]
    private static partial void TakesQuotes(ILogger logger, string variable);

    [LoggerMessage(4303, LogLevel.Warning, "Ignoring {File}. The server reads appsettings.json from {Folder}")]
    private static partial void IgnoresFile(ILogger logger, string file, string folder);
}
