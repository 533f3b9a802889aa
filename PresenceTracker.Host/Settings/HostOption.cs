using PresenceTracker.Configuration;

namespace PresenceTracker.Host.Settings;

/// <summary>
/// An option of the Host. In order of precedence, it is set as an argument (<c>--node-port</c>), an environment variable
/// (<c>PRESENCE_NODE_PORT</c>) or in <c>appsettings.json</c> (<c>Presence:NodePort</c>). Case and separators do not matter.
/// </summary>
/// <param name="Name">The name without leading dashes. A dot separates a section, as in <c>hub.topics-max</c>.</param>
/// <param name="Value">The placeholder for the value in the help; null for a switch.</param>
/// <param name="Default">The default as the help shows it.</param>
/// <remarks>
/// <see cref="All"/> drives parsing, <c>--help</c> and the table in docs/reference/configuration.md. To add a Host option, add a field and
/// a description here, and read it in <c>HostSettings</c>. A hub option needs a property and a description. A tracker option needs only a
/// commented key in <c>reference.conf</c>. A failing test then prints the new table for the manual.
/// </remarks>
internal sealed record HostOption(string Name, string? Value, string Default = HostOption.None)
{
    public const string Section = "Presence";
    public const string VariablePrefix = "PRESENCE_";

    /// <summary>The prefix of the options that set properties of <see cref="SignalR.Hubs.PresenceHubOptions"/>.</summary>
    public const string HubPrefix = "hub.";

    public const string DefaultUrls = "http://127.0.0.1:5000";

    private const string None = "none";
    private const string Off = "off";

    public static readonly HostOption Urls = new("urls", "URL;...", DefaultUrls);
    public static readonly HostOption NodeHost = new(NodeSection.Host, "HOST", "127.0.0.1");
    public static readonly HostOption NodePublicHost = new(NodeSection.PublicHost, "NAME", "as `--node-host`");
    public static readonly HostOption NodePort = new(NodeSection.Port, "PORT", "4053");
    public static readonly HostOption NodePublicPort = new(NodeSection.PublicPort, "PORT", "as `--node-port`");
    public static readonly HostOption Redis = new("redis", "URL");
    public static readonly HostOption Config = new("config", "FILE");
    public static readonly HostOption Store = new("store", "FILE/URL", "a file in the state folder");
    public static readonly HostOption ApiKey = new("api-key", "KEY");
    public static readonly HostOption PreviousApiKey = new("previous-api-key", "KEY");
    public static readonly HostOption JwtSecret = new("jwt-secret", "SECRET");
    public static readonly HostOption JwtIssuer = new("jwt-issuer", "URL,...");
    public static readonly HostOption JwtKeysUrl = new("jwt-keys-url", "URL");
    public static readonly HostOption JwtAudience = new("jwt-audience", "TEXT,...");
    public static readonly HostOption JwtAudienceClaim = new("jwt-audience-claim", "NAME", "aud");
    public static readonly HostOption JwtUserClaim = new("jwt-user-claim", "NAME", "sub");
    public static readonly HostOption JwtNameClaim = new("jwt-name-claim", "NAME");
    public static readonly HostOption JwtAvatarClaim = new("jwt-avatar-claim", "NAME");
    public static readonly HostOption JwtPresenceClaim = new("jwt-presence-claim", "NAME", "presence");
    public static readonly HostOption JwtRequiredClaims = new("jwt-required-claims", "RULE,...");
    public static readonly HostOption JwtAllowHttp = new("jwt-allow-http", null, Off);
    public static readonly HostOption JwtTopics = new("jwt-topics", "PATTERNS");
    public static readonly HostOption PublicTopics = new("public-topics", "PATTERNS");
    public static readonly HostOption Insecure = new("insecure", null, Off);
    public static readonly HostOption AllowedOrigins = new("allowed-origins", "URL,...");
    public static readonly HostOption PathBase = new("path-base", "PATH");
    public static readonly HostOption OtlpEndpoint = new("otlp-endpoint", "URL");
    public static readonly HostOption EventStreamsMax = new("event-streams-max", "NUMBER", "16384");
    public static readonly HostOption WebhookUrl = new("webhook-url", "URL");
    public static readonly HostOption WebhookSecret = new("webhook-secret", "SECRET");
    public static readonly HostOption PreviousWebhookSecret = new("previous-webhook-secret", "SECRET");

    // The options of the Host and of the hub, in the order of the help. The tracker's options are described in reference.conf.
    private static readonly OrderedDictionary<HostOption, string> Descriptions = new()
    {
        [Urls] = "URLs to serve HTTP on. Addresses that other machines can reach require `--api-key`, user tokens or `--insecure`",
        [NodeHost] = "Address to listen on for other nodes, or `0.0.0.0` for all interfaces",
        [NodePublicHost] =
            "Host name or IP address that other nodes use to reach this node. Required if it listens on `0.0.0.0` or is behind NAT. "
            + "`auto` uses this machine's address",
        [NodePort] = "Port to listen on for other nodes, or 0 for any free port",
        [NodePublicPort] = "Port that other nodes use to reach this node behind NAT",
        [Redis] =
            "Redis server through which the nodes connect, instead of a node port and seeds. "
            + "Set a connection string that has a password in the environment",
        [Config] = "Settings file in HOCON, or in the format of `appsettings.json`. Use `config/large-cluster.conf` for more than 50 nodes",
        [Store] =
            "SQLite file or PostgreSQL database that keeps bans and last-seen times across restarts, or `none`, which implies `--allow-bans-without-store`. "
            + "Set a connection string that has a password in the environment",
        [ApiKey] =
            "API key required for HTTP requests and client connections that have no user token (`--jwt-secret`). "
            + "Set it in the environment, because other users of the machine can see arguments",
        [PreviousApiKey] = "The old API key, which is still accepted during a rotation",
        [JwtSecret] = "HMAC secret for validating user tokens, at least 32 bytes. A file can hold several, one per line",
        [JwtIssuer] =
            "Accepted issuers of user tokens. Without `--jwt-secret` or `--jwt-keys-url`, OpenID Connect supplies the signing keys",
        [JwtKeysUrl] =
            "JWKS document with the keys of `--jwt-issuer`, which it requires. Must be HTTPS or loopback, unless `--jwt-allow-http` is set",
        [JwtAudience] = "Accepted audiences of user tokens. Required with `--jwt-issuer`",
        [JwtAudienceClaim] = "Claim that is compared with `--jwt-audience`, such as `client_id` or `azp`",
        [JwtUserClaim] = "Claim that holds the user's ID",
        [JwtNameClaim] = "Claim to publish as the user's display name, such as `name`",
        [JwtAvatarClaim] = "Claim to publish as the URL of the user's picture, such as `picture`",
        [JwtPresenceClaim] = "Claim that holds the user's permissions",
        [JwtRequiredClaims] = "Claims that a user token must have or must not have, such as `scp,role=member,sts!=pending`",
        [JwtAllowHttp] = "Allow fetching signing keys over plain HTTP, on a network that you trust",
        [JwtTopics] = "Topics that a token without a `presence` claim may join, such as `room:*,user:{sub}`",
        [PublicTopics] = "Topics that anyone may read over HTTP without the API key or a token, such as `lobby,stats:*`",
        [Insecure] = "Allow writes without an API key on addresses that other machines can reach",
        [AllowedOrigins] = "Origins that may connect, write and read responses, such as `https://chat.example` or `capacitor://localhost`",
        [PathBase] = "Path prefix, such as `/presence`, if your reverse proxy does not strip it. URLs without the prefix also work",
        [OtlpEndpoint] =
            "OpenTelemetry collector for metrics and traces. Uses gRPC unless `OTEL_EXPORTER_OTLP_PROTOCOL` is `http/protobuf`",
        [EventStreamsMax] = "Maximum number of open event streams",
        [WebhookUrl] = "URL that joins, updates and leaves are posted to. Set it on all nodes, together with `--webhook-secret`",
        [WebhookSecret] = "Secret for signing webhooks, such as the output of `openssl rand -base64 32`",
        [PreviousWebhookSecret] = "The old webhook secret, which adds a second signature during a rotation",
        [new("hub.topics-max", "NUMBER", "100")] = "Maximum number of topics per connection",
        [new("hub.connections-per-key-max", "NUMBER")] = "Maximum number of connections (tabs and devices) per key",
        [new("hub.connections-per-key-policy", "POLICY", "reject-newest")] =
            "What to do when a key has too many connections: reject-newest or close-oldest",
        [new("hub.topics-per-key-max", "NUMBER")] = "Maximum number of topics that one key can be in",
        [new("hub.keys-per-topic-max", "NUMBER")] = "Maximum number of keys (users) per topic",
        [new("hub.keys-max", "NUMBER", "1000")] = "Maximum number of keys that a connection can watch or query at once",
        [new("hub.views-max", "NUMBER", "100")] = "Maximum number of open views per connection",
        [new("hub.view-keys-max", "NUMBER", "10000")] = "Maximum number of keys, page rows and counted topics in all views of a connection",
        [new("hub.sort-by", "FIELD")] = "Meta field by which pages are sorted, such as name. Without it, they are sorted by key",
        [new("hub.sort-culture", "NAME")] = "Culture by which text is sorted, such as sv. Without it, Unicode's default order applies",
        [new("hub.group-by", "FIELD")] = "Meta field by which pages count and select groups, such as role",
        [new("hub.hidden-keys-max", "NUMBER", "10000")] = "Maximum number of keys that can be hidden from one client",
        [new("hub.diff-window-per-connection", "TIME", "100 us")] =
            "Each connection in a topic adds this much to the time for which the topic's changes are batched",
        [new("hub.diff-window-max", "TIME", "500 ms")] = "Maximum time to batch a topic's changes",
        [new("hub.count-interval", "TIME", "1 s")] = "Minimum time between two updates of a count or of the total of a page",
        [new("hub.update-interval", "TIME", "100 ms")] = "Minimum time between two published updates of a presence",
        [new("hub.calls-burst", "NUMBER", "200")] = "Number of joins, list requests and key lookups that a connection can make in a burst",
        [new("hub.calls-per-second", "NUMBER", "20")] =
            "Number of joins, list requests and key lookups that a connection can make per second after a burst",
        [new("hub.messages-burst", "NUMBER", "2000")] = "Maximum number of messages that a client can send in a burst",
        [new("hub.messages-per-second", "NUMBER", "500")] = "Sustained rate of messages for each client",
        [new("hub.message-bytes-burst", "NUMBER", "4194304")] = "Maximum payload bytes that a client can send in a burst",
        [new("hub.message-bytes-per-second", "NUMBER", "524288")] = "Sustained rate of payload bytes for each client",
        [new("hub.connection-queue-bytes-max", "NUMBER", "33554432")] = "Maximum bytes that wait to be sent to one connection",
        [new("hub.node-queue-bytes-max", "NUMBER", "134217728")] =
            "Maximum bytes that wait to be sent to all clients of this node. The default is lower with a heap limit below 1.5 GiB",
        [new("hub.allow-anonymous", "on/off", "off with a key")] = "Whether callers without the API key can read every topic",
        [new("hub.close-on-authentication-expiration", "on/off", "on")] = "Whether connections close when their authentication expires",
        [new("hub.renew-tokens-in-place", "on/off", "on")] =
            "Whether hub clients can replace their token without reconnecting. In your own application, the default is off",
        [new("hub.wrap-socket-payloads", null, Off)] =
            "Send Phoenix and Supabase clients a payload that is not an object as the `value` of an object",
        [new("hub.withhold-hidden-messages", null, Off)] =
            "Withhold all messages of invisible and hidden senders, not only typing and cursors",
        [new("hub.replaceable-messages", "NAME,...", "presence-cursor")] =
            "Additional names of messages of which a slow client receives only the latest from each sender",
        [new("hub.compress-websockets", null, Off)] = "Compress WebSockets for clients that support it, which costs CPU time and memory",
        [new("hub.drain-timeout", "TIME", "20 s")] = "Maximum time for moving clients to other nodes at shutdown",
    };

    public static IReadOnlyList<HostOption> All { get; } = [.. Descriptions.Keys, .. ReferenceSetting.All.Select(OfTracker)];

    public static HostOption Token { get; } = All.Single(option => option.Name == "token");

    public static HostOption PreviousToken { get; } = All.Single(option => option.Name == "previous-token");

    public static OptionNames Names { get; } = new(All.Select(option => option.Name));

    /// <summary>The description in the manual. The help shows its first sentence.</summary>
    public string Text => Descriptions.GetValueOrDefault(this) ?? ReferenceSetting.Find(Name)!.Summary;

    public string Argument => "--" + Name.Replace('.', '-');

    public string Variable => VariablePrefix + Name.Replace('-', '_').Replace('.', '_').ToUpperInvariant();

    public string Key => $"{Section}:{Name}";

    /// <summary>Whether the option is a secret, which can also be read from the file in a <c>_FILE</c> variable.</summary>
    public bool IsSecret => EmptySecret.AppliesTo(Name) || IsPreviousSecret;

    /// <summary>Whether it holds the old value of a secret during a rotation. It is empty the rest of the time.</summary>
    public bool IsPreviousSecret => Name is "previous-token" or "previous-api-key" or "previous-webhook-secret";

    /// <summary>Whether it tunes the protocol. Such options are listed only in docs/internals/tuning.md.</summary>
    public bool TunesProtocol =>
        Default == "preset"
        || Name.StartsWith("gossip.", StringComparison.Ordinal)
        || Name is "flush-window" or "operation-log-size" or "overlay.full-mesh-limit";

    /// <summary>The argument and the environment variable that set this option, for use in error messages.</summary>
    public string Spellings => $"{Argument} or {Variable}";

    /// <summary>Finds an option, ignoring case and separators. Returns null if there is none.</summary>
    public static HostOption? Find(string name) => Names.Find(name) is { } known ? All.First(option => option.Name == known) : null;

    private static HostOption OfTracker(ReferenceSetting setting) =>
        new(setting.Key, PlaceholderFor(setting), setting.Default is "" or "[]" ? None : setting.Default);

    private static string? PlaceholderFor(ReferenceSetting setting) =>
        setting.Default.Split(' ') switch
        {
            // Their default, auto, does not show what they take.
            _ when setting.Key is "flush-window" or "last-seen-retention" => "TIME",
            _ when setting.Key is "messages.send-queue" or "limits.rooms-size" => "SIZE",
            ["[]"] => "HOST:PORT,...",
            ["off"] => null,
            ["on"] => "on/off",
            ["preset"] => "VALUE",
            [_, "ms" or "s" or "m" or "h" or "d"] => "TIME",
            [_, "b" or "KiB" or "MiB"] => "SIZE",
            [{ Length: > 0 } value] when value.All(char.IsAsciiDigit) => "NUMBER",
            _ => "TEXT",
        };
}
