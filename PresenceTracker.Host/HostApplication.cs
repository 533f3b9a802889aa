using System.Collections;
using System.Net.Sockets;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging.Console;
using PresenceTracker.Configuration;
using PresenceTracker.Errors;
using PresenceTracker.Host.Http;
using PresenceTracker.Host.Monitoring;
using PresenceTracker.Host.Settings;
using PresenceTracker.Host.Tokens;
using PresenceTracker.Host.Webhooks;
using PresenceTracker.SignalR.Configuration;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Host;

/// <summary>Builds and starts the web application: the tracker, its client endpoints, health checks and telemetry.</summary>
internal static partial class HostApplication
{
    // ASP.NET Core's own setting.
    private const string AllowedHosts = "AllowedHosts";

    // Starts after the node has moved its clients to other nodes. Requests that are still running after this time are aborted.
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(8);

    // These log a startup error with a stack trace and also throw it. They are muted during startup, and the program prints one line.
    private static readonly string[] MutedDuringStartup =
    [
        "Microsoft.Extensions.Hosting.Internal.Host",
        "Microsoft.AspNetCore.Server.Kestrel",
        "Akka.Remote",
    ];

    /// <exception cref="HostStartException">An argument or an option is invalid. The message lists all errors.</exception>
    public static WebApplication Build(IReadOnlyList<string> arguments, Action<IServiceCollection>? replaceServices = null)
    {
        var builder = SettingsFile.CreateBuilder();
        var settings = ReadSettings(builder, arguments);
        settings.AddDefaultStore();
        if (settings.AllowedHosts is { } hosts)
            builder.Configuration[AllowedHosts] = hosts;
        FrameworkSettings.IgnoreEmptyLogLevels(builder.Configuration);
        builder.WebHost.UseUrls(LoopbackHosts.WidenToIpv6(settings.Urls, settings.Node.NodePublicHost));
        builder
            .WebHost.ConfigureKestrel(kestrel => kestrel.AddServerHeader = false)
            .ConfigureKestrel(RequestLimitsMiddleware.RaiseKestrelLimits)
            .ConfigureKestrel(kestrel => RenewedCertificate.EnableReload(kestrel, builder.Configuration));
        WebApplication? app = null;
        FilterLogs(builder, () => app is { Lifetime.ApplicationStarted.IsCancellationRequested: true });
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = ShutdownTimeout);
        WindowsService.AddTo(builder.Services);
        builder.Services.AddPresenceTracker(settings.ApplyTo);
        builder.Services.AddPresenceApi(api =>
        {
            // Without an API key, anyone can write. With user tokens that must not happen, so use a random key that no client knows.
            api.ApiKey = settings.ApiKey ?? (settings.Tokens is null ? null : RandomNumberGenerator.GetHexString(64));

            // HostSettings has checked that a server without credentials is local, or has --insecure.
            api.HasOpenAdminPage = api.AllowBackendsWithoutKey = api.ApiKey is null;
            api.AllowSearch = true;
            api.PreviousApiKey = settings.PreviousApiKey;
            api.EventStreamsMax = settings.EventStreamsMax;
        });
        builder.Services.AddSignalR(signalR => signalR.AddFilter<HubErrorLog>()).AddMessagePackProtocol().AddPresence(settings.ApplyTo);
        builder.Services.AddSingleton(settings);

        // Stop the hub from reading Presence:Hub itself. HostSettings has merged that section with the arguments and the environment.
        builder.Services.AddSingleton(new HubSection(configuration: null));

        // By default, Kestrel reads 1 MiB ahead for each client that sends faster than its calls are handled. It also buffers 64 KiB for
        // each that reads slowly, so one large message to thousands of event streams would fill a small heap.
        builder.Services.Configure<SocketTransportOptions>(sockets =>
            (sockets.MaxReadBufferSize, sockets.MaxWriteBufferSize) = (64 * 1024, 16 * 1024)
        );
        builder.Services.AddCors(cors =>
            cors.AddDefaultPolicy(policy =>
                policy
                    .SetIsOriginAllowed(settings.AllowsOrigin)
                    .AllowAnyHeader()
                    .AllowAnyMethod()
                    .AllowCredentials()
                    .WithExposedHeaders("X-Total-Count", "X-Has-More")
            )
        );

        // The Brotli decoder reports a corrupt body as InvalidOperationException, which would count as a server error.
        builder.Services.AddRequestDecompression(decompression => decompression.DecompressionProviders.Remove("br"));
        ClientScripts.AddTo(builder.Services);
        builder.Services.AddHostedService<StartNotice>().AddHostedService<SecretFiles>();
        if (settings.Tokens is { } tokens)
            TokenAuthentication.AddTo(builder.Services, tokens);
        if (settings is { WebhookUrl: not null, WebhookSecret: not null } && !DesignTime.IsActive)
            builder.Services.AddHostedService<WebhookService>();
        builder.Services.AddOpenApi(OpenApiDescription.Configure);
        settings.Telemetry.AddTo(builder.Services, settings.PathBase);

        replaceServices?.Invoke(builder.Services);
        app = builder.Build();
        ConfigurePipeline(app, settings);

        // Kestrel would keep listening until SignalR has closed all its connections, and clients would come back to this node.
        var listeners = app.Services.GetRequiredService<ListenerFactory>();
        app.Services.GetRequiredService<ConnectionGate>().Closing += () => listeners.StopListening();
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
        List<string> errors = [];
        List<SecretFile> secretFiles = [];
        builder.Configuration.AddInMemoryCollection(HostArguments.FromEnvironment(Variables(), errors, secretFiles));
        var given = HostArguments.Parse(arguments, errors);
        builder.Configuration.AddInMemoryCollection(given);
        SettingsFile.AddNamedFile(builder.Configuration);

        // Register the files that secrets were read from, except where a command-line argument overrides that secret.
        foreach (var file in secretFiles.Where(file => !given.ContainsKey(file.Option.Key)))
            builder.Services.AddSingleton(file);

        var settings = HostSettings.From(builder.Configuration, errors);
        ValidateComponents(builder.Configuration, settings, errors);
        return errors.Count == 0 ? settings : throw new HostStartException(string.Join("; ", errors));
    }

    private static void FilterLogs(WebApplicationBuilder builder, Func<bool> hasStarted)
    {
        var levels = builder.Configuration.GetSection("Logging:LogLevel");
        foreach (var category in MutedDuringStartup)
        {
            // The level that is configured for the category, or else for its top-level namespace.
            var minimum = levels.GetValue<LogLevel?>(category) ?? levels.GetValue(category.Split('.')[0], LogLevel.Warning);
            builder.Logging.AddFilter(category, level => level >= minimum && hasStarted());
        }

        builder.Logging.AddFilter(HubErrorLog.ReplacedCategory, LogLevel.None);

        // Kestrel and SignalR open a log scope for each connection, even if no provider prints it.
        var settings = builder.Configuration.GetSection("Logging").AsEnumerable();
        var usesScopes = settings.Any(setting => setting.Key.EndsWith("IncludeScopes", StringComparison.OrdinalIgnoreCase));
        builder.Services.Configure<LoggerFilterOptions>(filters => filters.CaptureScopes &= usesScopes);

        // ASP.NET Core logs each request with its query, where browsers send their token. So keep that log off unless a level is configured
        // for exactly this category.
        const string Requests = "Microsoft.AspNetCore.Hosting.Diagnostics";
        if (levels[Requests] is null && builder.Configuration[$"Logging:Console:LogLevel:{Requests}"] is null)
        {
            // Its warnings are about the startup. While it is on at any level, each request also gets a log scope and an activity.
            builder.Services.Configure<LoggerFilterOptions>(filters =>
            {
                // A rule for a provider overrides every rule without one.
                foreach (var provider in (string?[])[null, typeof(ConsoleLoggerProvider).FullName, "EventLog"])
                    filters.Rules.Add(new(provider, Requests, LogLevel.Warning, (_, _, _) => usesScopes || !hasStarted()));
            });
        }
    }

    private static void ConfigurePipeline(WebApplication app, HostSettings settings)
    {
        // Routing follows the removal of the path base, or a path base such as /rooms would match one of our own routes first.
        if (settings.PathBase is { Length: > 0 } pathBase)
            app.UsePathBase(pathBase).UseRouting();
        HostProblems.UseIn(app);
        app.UseMiddleware<RequestLimitsMiddleware>();

        // The page at / comes from the files in wwwroot.
        var page = new StaticFileOptions
        {
            OnPrepareResponse = file => PresencePageEndpoints.SetHeaders(file.Context.Response.Headers, hasImages: true),
        };
        ClientScripts.UseIn(app);
        app.UseMiddleware<TrailingSlashMiddleware>().UseDefaultFiles().UseStaticFiles(page);
        app.UseCors().UseMiddleware<OriginMiddleware>().UseMiddleware<PageCredentialMiddleware>();
        if (settings.Tokens is not null)
            app.UseAuthentication().UseMiddleware<TokenGate>();
        app.UseRequestDecompression();
        app.MapPresenceApi();

        // The admin page's static files are public. The requests with which it loads its data need the API key.
        app.MapPresencePage("/rooms").WithMetadata(EndpointAccess.Anyone);
        IEndpointConventionBuilder[] guarded =
        [
            app.MapPresenceHub("/hubs/presence", hub => hub.AllowStatefulReconnects = true).WithMetadata(EndpointAccess.Users),
            app.MapPresenceSocket().WithMetadata(EndpointAccess.Users),
            // supabase-js sends the user's token with each join.
            app.MapPresenceSocket("/realtime/v1/websocket").WithMetadata(EndpointAccess.Anyone),
            app.MapPresenceBroadcast().WithMetadata(EndpointAccess.Anyone),
            app.MapPrometheusScrapingEndpoint(),
        ];
        foreach (var endpoint in guarded.Where(_ => settings.Tokens is null))
            endpoint.RequirePresenceApiKey();
        app.MapHealth();
        app.MapOpenApi().WithMetadata(EndpointAccess.Anyone);
    }

    /// <summary>Starts the node, and then the HTTP server.</summary>
    /// <exception cref="HostStartException">A setting is invalid, or an address cannot be bound, such as a port in use.</exception>
    /// <exception cref="OperationCanceledException">Shutdown was requested during startup.</exception>
    public static async Task StartAsync(WebApplication app)
    {
        foreach (var variable in HostArguments.Unknown(Variables()))
        {
            LogUnknownVariable(app.Logger, variable, HostArguments.Help);
        }

        foreach (var variable in HostArguments.Quoted(Variables()))
        {
            LogQuotedVariable(app.Logger, variable);
        }

        if (SettingsFile.FindIgnoredFile(Environment.CurrentDirectory) is { } file)
        {
            LogIgnoredFile(app.Logger, file, AppContext.BaseDirectory);
        }

        try
        {
            _ = app.Services.GetRequiredService<PresenceNode>(); // Resolving the node starts it.
            await app.StartAsync();
        }
        catch (NodeStartException error)
        {
            throw StartupErrors.From(error);
        }
        catch (Exception error) when (error is CryptographicException or FileNotFoundException or DirectoryNotFoundException)
        {
            throw new HostStartException(
                $"{error.Message} (check the certificate settings under Kestrel:Certificates or Kestrel:Endpoints)"
            );
        }
        catch (Exception error) when (error is IOException or SocketException or FormatException or InvalidOperationException)
        {
            throw new HostStartException($"{error.Message} (option: {HostOption.Urls.Argument})");
        }
    }

    /// <summary>Validates the settings of the tracker, the hub and Kestrel early, so that one start reports all errors.</summary>
    private static void ValidateComponents(IConfiguration configuration, HostSettings settings, List<string> errors)
    {
        var (node, hub) = (new PresenceTrackerOptions(), new PresenceHubOptions());
        settings.ApplyTo(node);
        errors.AddRange(node.Faults().Select(StartupErrors.Of));
        settings.ApplyTo(hub);
        foreach (var failure in new PresenceHubOptionsValidator().Validate(name: null, hub).Failures ?? [])
            errors.Add($"{failure} (section {HostOption.Section}:hub)");
        errors.AddRange(FrameworkSettings.FindMissingCertificates(configuration));
    }

    private static IEnumerable<KeyValuePair<string, string?>> Variables() =>
        from DictionaryEntry variable in Environment.GetEnvironmentVariables()
        select KeyValuePair.Create((string)variable.Key, (string?)variable.Value);

    [LoggerMessage(4301, LogLevel.Warning, "Ignoring the environment variable {Variable}, which is not an option. See {Help}")]
    private static partial void LogUnknownVariable(ILogger logger, string variable, string help);

    [LoggerMessage(4302, LogLevel.Warning, "The quotes in {Variable} are part of its value. Docker's --env-file does not remove them")]
    private static partial void LogQuotedVariable(ILogger logger, string variable);

    [LoggerMessage(4303, LogLevel.Warning, "Ignoring {File}. The server reads appsettings.json from {Folder}")]
    private static partial void LogIgnoredFile(ILogger logger, string file, string folder);
}
