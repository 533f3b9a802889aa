using Microsoft.Data.Sqlite;
using PresenceTracker.Configuration;
using PresenceTracker.Configuration.Hocon;
using PresenceTracker.Host.Http;
using PresenceTracker.Host.Monitoring;
using PresenceTracker.Host.Tokens;
using PresenceTracker.SignalR.Configuration;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Host.Settings;

/// <summary>The Host's parsed and validated options.</summary>
internal sealed class HostSettings(SettingValues values, SettingsReader reader)
{
    // The tracker requires absolute paths, so these are resolved against the working directory.
    private static readonly string[] PathOptions = ["discovery.file", "tls.certificate", "tls.key", "tls.authority"];

    public required string Urls { get; init; }

    /// <summary>The first URL that Kestrel listens on. Its own endpoints replace <see cref="Urls"/>.</summary>
    public required string FirstServedUrl { get; init; }

    /// <summary>The file that <see cref="DefaultStore"/> has chosen; null if <c>--store</c> is set.</summary>
    public string? DefaultStorePath { get; private set; }

    /// <inheritdoc cref="DefaultStore.FindOthers"/>
    public string[] OtherDefaultStores { get; private set; } = [];

    /// <summary>The node's address, HOCON file, transport and store. The file is read only once, because it can be a pipe.</summary>
    public required PresenceTrackerOptions Node { get; init; }

    public string? ApiKey { get; init; }

    public string? PreviousApiKey { get; init; }

    /// <summary>Null if user tokens are not enabled.</summary>
    public TokenSettings? Tokens { get; init; }

    /// <summary>The accepted values of the Host header, separated by semicolons; null to accept any.</summary>
    public string? AllowedHosts { get; init; }

    /// <summary>The patterns of the topics that need no credential to be read.</summary>
    public required IReadOnlyList<string> PublicTopics { get; init; }

    /// <summary>Normalized to the form that browsers send in the Origin header.</summary>
    public required IReadOnlyList<string> AllowedOrigins { get; init; }

    /// <summary>Percent-encoded, with a leading slash and no trailing one; null or empty if there is none.</summary>
    public string? PathBase { get; init; }

    public required Telemetry Telemetry { get; init; }

    public required int EventStreamsMax { get; init; }

    public Uri? WebhookUrl { get; init; }

    /// <summary>The decoded signing key. Always set if there is a webhook URL.</summary>
    public byte[]? WebhookSecret { get; set; }

    public byte[]? PreviousWebhookSecret { get; set; }

    /// <summary>The keys that a webhook is signed with now. <see cref="SecretFiles"/> can change them.</summary>
    public IReadOnlyList<byte[]> WebhookSecrets => [.. new[] { WebhookSecret, PreviousWebhookSecret }.OfType<byte[]>()];

    /// <param name="errors">Receives one line for each invalid setting. If any is added, the result must not be used.</param>
    public static HostSettings From(IConfigurationRoot configuration, List<string> errors)
    {
        var values = SettingsFile.Read(configuration, errors);
        errors.AddRange(values.Where(EmptySecret.Matches).Select(StartupErrors.OfEmptySecret));

        // An empty value counts as not set. Secret files usually end with a line break.
        var reader = new SettingsReader(
            key => values[key] is { IsBlank: false } value ? value with { Text = value.Joined.Trim() } : null,
            (value, shown, expected) => errors.Add(StartupErrors.Of(value, shown, expected))
        );

        // "urls" comes from ASPNETCORE_URLS. Always set a URL. Otherwise ASP.NET Core would listen on the ports that a container image
        // sets, and the check below that public URLs have an API key would miss them.
        var urls = new[] { reader.Text(HostOption.Urls.Name), configuration["urls"], HostOption.DefaultUrls }
            .Select(PlainText.Items)
            .First(items => items.Length > 0);
        var served = LoopbackHosts.ServedUrls(urls, configuration, errors);
        var hosts = LoopbackHosts.ReadAllowedHosts(configuration, errors);
        var tokens = TokenSettings.Read(values, reader, errors);

        // Open means that writes need no credential, and that the operator has not accepted this with --insecure.
        var isOpen = tokens is null && values[HostOption.ApiKey.Name] is null && !reader.Flag(HostOption.Insecure.Name);
        var settings = new HostSettings(values, reader)
        {
            Tokens = tokens,
            PublicTopics = reader.List(HostOption.PublicTopics.Name, "topic names, or prefixes that end in *", item =>
                PlainText.Unquoted(item) is var pattern && TopicPattern.IsValid(pattern) ? pattern : null
            ),
            Urls = string.Join(';', urls),
            FirstServedUrl = served.ElementAtOrDefault(urls.Length) ?? served.ElementAtOrDefault(0) ?? HostOption.DefaultUrls,
            AllowedHosts = hosts ?? LoopbackHosts.AllowedHosts(served),
            Node = ReadNode(reader, errors),
            ApiKey = reader.Text(HostOption.ApiKey.Name),
            PreviousApiKey = reader.Text(HostOption.PreviousApiKey.Name),
            AllowedOrigins = reader.List(
                HostOption.AllowedOrigins.Name,
                "an origin such as https://chat.example",
                OriginMiddleware.Normalize
            ),
            PathBase = reader.Read(HostOption.PathBase.Name, "a path such as /presence", NormalizePathBase),
            Telemetry = new(configuration, reader.Read(HostOption.OtlpEndpoint.Name, Telemetry.UrlFormat, HttpUrlOf)),
            EventStreamsMax = reader.OptionalInteger(HostOption.EventStreamsMax.Name, 1, int.MaxValue)
                ?? new PresenceApiOptions().EventStreamsMax,
            WebhookUrl = reader.Read(HostOption.WebhookUrl.Name, "a URL such as https://backend.example/presence", HttpUrlOf),
            WebhookSecret = Secrets.WebhookKeyOf(reader.Text(HostOption.WebhookSecret.Name)),
            PreviousWebhookSecret = Secrets.WebhookKeyOf(reader.Text(HostOption.PreviousWebhookSecret.Name)),
        };
        errors.AddRange(settings.ValidateSecret(HostOption.WebhookSecret, HostOption.PreviousWebhookSecret));
        errors.AddRange(settings.ValidateSecret(HostOption.ApiKey, HostOption.PreviousApiKey));
        if (values[HostOption.WebhookUrl.Name] is not null && reader.Text(HostOption.WebhookSecret.Name) is null)
        {
            errors.Add(
                $"{HostOption.WebhookSecret.Spellings}: expected {Secrets.WebhookFormat}; {HostOption.WebhookUrl.Argument} needs it"
            );
        }

        // Kestrel serves its own endpoints in place of the URLs, if it has any.
        if (settings.Node.Transport is null && !configuration.GetSection("Kestrel:Endpoints").GetChildren().Any())
            errors.AddRange(settings.PortConflicts(served));
        errors.AddRange(FrameworkSettings.ValidateLogLevels(configuration));
        if (!isOpen)
            return settings;

        var exposures = served
            .Where(url => !LoopbackHosts.IsLoopback(url))
            .Select(url => $"{url} can be reached from other machines")
            .ToList();
        if (exposures is [] && hosts?.Split(';').All(LoopbackHosts.IsLocal) == false)
            exposures.Add($"AllowedHosts is {hosts}, which lets other machines reach the server through a reverse proxy");
        foreach (var exposure in exposures)
        {
            errors.Add(
                $"{exposure}, so anyone could write to it: set {HostOption.ApiKey.Argument} "
                    + $"{HostOption.ApiKey.Value}, enable user tokens with {HostOption.JwtSecret.Argument} or "
                    + $"{HostOption.JwtIssuer.Argument}, or allow this with {HostOption.Insecure.Argument}"
            );
        }

        return settings;
    }

    /// <summary>Gives a server without <c>--store</c> its file. Call it only with valid settings.</summary>
    /// <inheritdoc cref="DefaultStore.Prepare"/>
    public void AddDefaultStore()
    {
        if (reader.Text(HostOption.Store.Name) is not null || DesignTime.IsActive)
            return;

        DefaultStorePath = DefaultStore.Prepare(this);
        OtherDefaultStores = DefaultStore.FindOthers(DefaultStorePath);
        Node.Store = new SqliteTrackerStore(new SqliteConnectionStringBuilder { DataSource = DefaultStorePath }.ConnectionString);
    }

    public bool AllowsOrigin(string origin) => AllowedOrigins.Contains(origin, StringComparer.OrdinalIgnoreCase);

    /// <summary>Copies these settings to the library's options. Options passed to the program override its configuration file.</summary>
    public void ApplyTo(PresenceTrackerOptions options)
    {
        options.HasSection = true;
        options.NodeHost = Node.NodeHost;
        if (Node.IsSetInCode(NodeSection.Port))
            options.NodePort = Node.NodePort;
        options.NodePublicHost = Node.NodePublicHost;
        options.NodePublicPort = Node.NodePublicPort;
        options.HoconDocument = Node.HoconDocument;
        options.Transport = Node.Transport;
        options.Store = Node.Store;
        if (StoreOption.IsNone(reader.Text(HostOption.Store.Name)))
            options.AllowBansWithoutStore = true;

        // Servers that accept different credentials serve different applications.
        options.ApplicationKey = string.Join('\0', [ApiKey, reader.Text(HostOption.JwtIssuer.Name), .. Tokens?.Secrets ?? []]);
        options.SectionValues.Override(
            from value in values
            where !value.IsBlank && ReferenceSetting.Find(value.Key) is not null
            select PathOptions.Contains(value.Key) ? value with { Text = Path.GetFullPath(value.Joined.Trim()) } : value
        );
    }

    /// <summary>Sets each property of the hub's options that has a value.</summary>
    public void ApplyTo(PresenceHubOptions hub)
    {
        // The authentication scheme applies all of the Host's rules for tokens.
        hub.RenewTokensInPlace = true;
        hub.DrainTimeout = TimeSpan.FromSeconds(20);
        hub.RevealsNodes = true;
        hub.AllowAnonymousReads(PublicTopics);

        // Without user tokens there are no users, so the only question is whether a caller needs the API key.
        if (Tokens is null)
            hub.AllowTopics("*");
        reader.SetProperties(hub, keyOf: property => HostOption.Find(HostOption.HubPrefix + property)?.Name);
    }

    private static PresenceTrackerOptions ReadNode(SettingsReader reader, List<string> errors)
    {
        var node = new PresenceTrackerOptions();
        node.NodeHost = reader.Text(HostOption.NodeHost.Name) ?? node.NodeHost;
        node.NodePublicHost = reader.Text(HostOption.NodePublicHost.Name);
        if (reader.OptionalInteger(HostOption.NodePort.Name, 0, ushort.MaxValue) is { } port)
            node.NodePort = port;
        node.NodePublicPort = reader.OptionalInteger(HostOption.NodePublicPort.Name, 1, ushort.MaxValue);
        node.HoconDocument = LoadHocon(reader.Text(HostOption.Config.Name), errors);
        node.Transport = ReadTransport(reader.Text(HostOption.Redis.Name), errors);
        node.Store = StoreOption.Read(reader.Text(HostOption.Store.Name), errors);
        return node;
    }

    private static RedisTransport? ReadTransport(string? connectionString, List<string> errors)
    {
        try
        {
            return connectionString is null ? null : new RedisTransport(connectionString);
        }
        catch (ArgumentException error)
        {
            errors.Add($"{HostOption.Redis.Spellings}: {error.Message}");
            return null;
        }
    }

    private static HoconDocument? LoadHocon(string? file, List<string> errors)
    {
        if (file is null || (SettingsFile.IsJson(file) && File.Exists(file)))
            return null;

        List<ConfigurationFault> found = [];
        var document = HoconDocument.Load(file, found);
        errors.AddRange(found.Select(StartupErrors.Of).Concat(FrameworkSettings.FindSectionsIn(document)));
        return document;
    }

    // Checked in advance, because Kestrel's "address in use" error would not mention the node port.
    private IEnumerable<string> PortConflicts(IReadOnlyCollection<string> served)
    {
        // Without the option, the HOCON file may set the node port, so a conflict is not certain.
        var nodePort = reader.Text(HostOption.NodePort.Name) is not null || Node.HoconDocument is null ? Node.NodePort : 0;
        return from url in served
            where LoopbackHosts.ConflictsWith(url, Node.NodeHost, nodePort)
            select $"{HostOption.Urls.Argument} {url} and {HostOption.NodePort.Argument} {nodePort} use the same port: change one of them";
    }

    // The tracker checks its own token. No message repeats a secret, which may be almost right.
    private IEnumerable<string> ValidateSecret(HostOption current, HostOption previous)
    {
        foreach (var option in new[] { current, previous })
        {
            if (reader.Text(option.Name) is { } secret && Secrets.FindFormatError(option, secret) is { } expected)
            {
                yield return $"{option.Spellings}: expected {expected}";
            }
        }

        if (reader.Text(previous.Name) is not null && values[current.Name] is null)
        {
            yield return $"{previous.Spellings} requires {current.Argument}";
        }
    }

    public static Uri? HttpUrlOf(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url : null;

    private static string? NormalizePathBase(string text) =>
        text.Contains("//", StringComparison.Ordinal)
        || text.Contains("%00", StringComparison.Ordinal)
        || text.AsSpan().ContainsAny(@"?#\")
        || text.Split('/').Any(segment => segment is "." or "..")
            ? null
            : $"/{text.TrimStart('/')}".TrimEnd('/');
}
