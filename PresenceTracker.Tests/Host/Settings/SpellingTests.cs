using System.Globalization;
using Microsoft.Extensions.Configuration;
using PresenceTracker.Host.Settings;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Host.Settings;

/// <summary>
/// Twelve settings in many spellings and from every source. Each spelling yields the same value, or an error that names the cause.
/// </summary>
public sealed class SpellingTests : IDisposable
{
    private const string Token = "0123456789abcdef0123";

    private static readonly Dictionary<string, string> Expected = new()
    {
        ["cluster-name"] = "Räume 7",
        ["token"] = Convert.ToHexString([.. new PresenceTracker.Protocol.Membership.SharedToken(Token).Prove([1])]),
        ["seeds"] = "127.0.0.1:4053 [::1]:4054",
        ["node-port"] = "4055",
        ["shards"] = "16",
        ["leave-grace"] = "00:00:30",
        ["interval"] = "00:00:00.5000000",
        ["multicast"] = "True",
        ["meta"] = "2048",
        ["api-key"] = "k3y of mine",
        ["update-interval"] = "00:00:00.2500000",
        ["streams"] = "1000",
    };

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("cluster-name", "--cluster-name=Räume 7")]
    [InlineData("cluster-name", "--ClusterName", "Räume 7 ")]
    [InlineData("token", "--token", Token)]
    [InlineData("token", "--token=" + Token + "\r\n")]
    [InlineData("seeds", "--seeds", "127.0.0.1:4053,[::1]:4054")]
    [InlineData("seeds", "--seeds=127.0.0.1:4053, ::1:4054,")]
    [InlineData("seeds", "--Seeds", "127.0.0.1:4053,[0:0:0:0:0:0:0:1]:4054")]
    [InlineData("seeds", "--seeds", "127.0.0.1:4053; [::1]:4054")]
    [InlineData("seeds", "--seeds", "127.0.0.1:4053\n[::1]:4054\n")]
    [InlineData("node-port", "--node-port", "4055")]
    [InlineData("node-port", "--nodePort= 4055")]
    [InlineData("shards", "--shards", "16")]
    [InlineData("leave-grace", "--leave-grace", "30s")]
    [InlineData("leave-grace", "--leave_grace=0.5 minutes")]
    [InlineData("leave-grace", "--Presence:LeaveGrace=00:00:30")]
    [InlineData("interval", "--gossip-interval", "500ms")]
    [InlineData("multicast", "--discovery-multicast")]
    [InlineData("multicast", "--discovery-multicast", "on")]
    [InlineData("multicast", "--DiscoveryMulticast=True")]
    [InlineData("meta", "--limits-meta", "2 KiB")]
    [InlineData("api-key", "--api-key", "k3y of mine")]
    [InlineData("update-interval", "--hub-update-interval", "250 ms")]
    [InlineData("streams", "--event-streams-max=1000")]
    [InlineData("streams", "--event-streams-max=1e+03")]
    [InlineData("shards", "--shards=16.0")]
    [InlineData("meta", "--limits-meta=2.048e+03")]
    [InlineData("leave-grace", "--leave-grace=30000 msec")]
    public void An_argument_is_accepted_in_every_spelling(string setting, params string[] arguments) =>
        Assert.Equal(Expected[setting], Read(arguments: arguments)[setting]);

    [Theory]
    [InlineData("cluster-name", "PRESENCE_CLUSTER_NAME=Räume 7")]
    [InlineData("cluster-name", "Presence__ClusterName=Räume 7")]
    [InlineData("token", "PRESENCE_TOKEN=" + Token + "\n")]
    [InlineData("seeds", "PRESENCE_SEEDS=127.0.0.1:4053,[::1]:4054")]
    [InlineData("seeds", "Presence__seeds__0=127.0.0.1:4053", "Presence__seeds__1=[::1]:4054")]
    [InlineData("seeds", "PRESENCE__SEEDS__0=127.0.0.1:4053", "PRESENCE__SEEDS__1=::1:4054")]
    [InlineData("seeds", "PRESENCE__SEEDS__0=127.0.0.1:4053", "PRESENCE__SEEDS__1=", "PRESENCE__SEEDS__2=[::1]:4054")]
    [InlineData("seeds", "presence_seeds=127.0.0.1:4053,[::1]:4054")]
    [InlineData("node-port", "PRESENCE_NODE_PORT=4055")]
    [InlineData("shards", "PRESENCE_SHARDS=16")]
    [InlineData("leave-grace", "PRESENCE_LEAVE_GRACE=PT30S")]
    [InlineData("interval", "PRESENCE_GOSSIP_INTERVAL=.5s")]
    [InlineData("interval", "Presence__gossip__interval=00:00:00.5")]
    [InlineData("multicast", "PRESENCE_DISCOVERY_MULTICAST=true")]
    [InlineData("multicast", "PRESENCE_DISCOVERY_MULTICAST=1")]
    [InlineData("meta", "PRESENCE_LIMITS_META=2048")]
    [InlineData("api-key", "PRESENCE_API_KEY= k3y of mine\n")]
    [InlineData("api-key", "PRESENCE_APIKEY=k3y of mine")]
    [InlineData("update-interval", "Presence__hub__UpdateInterval=00:00:00.250")]
    [InlineData("update-interval", "PRESENCE_HUB_UPDATE_INTERVAL=250ms")]
    [InlineData("streams", "PRESENCE_EVENT_STREAMS_MAX=1000")]
    public void A_variable_is_accepted_in_every_spelling(string setting, params string[] variables) =>
        Assert.Equal(Expected[setting], Read(variables: variables)[setting]);

    [Theory]
    [InlineData("cluster-name", """ "clusterName": "Räume 7" """)]
    [InlineData("token", """ "Token": "0123456789abcdef0123\n" """)]
    [InlineData("seeds", """ "seeds": ["127.0.0.1:4053", "[::1]:4054"] """)]
    [InlineData("seeds", """ "Seeds": "127.0.0.1:4053, [::1]:4054" """)]
    [InlineData("seeds", """ "Seeds": ["", "127.0.0.1:4053,[::1]:4054", null] """)]
    [InlineData("node-port", """ "node-port": 4055 """)]
    [InlineData("node-port", """ "NodePort": "4055" """)]
    [InlineData("shards", """ "shards": 16, "//": "as many as cores" """)]
    [InlineData("leave-grace", """ "LeaveGrace": "00:00:30" """)]
    [InlineData("leave-grace", """ "leave-grace": "30 seconds", """)]
    [InlineData("interval", """ "gossip": { "interval": "500 ms" } """)]
    [InlineData("interval", """ "GossipInterval": "500ms" /* twice a second */ """)]
    [InlineData("multicast", """ "discovery": { "multicast": true } """)]
    [InlineData("multicast", """ "discovery-multicast": "on" """)]
    [InlineData("meta", """ "Limits": { "Meta": 2048 } """)]
    [InlineData("api-key", """ "ApiKey": "k3y of mine\n" """)]
    [InlineData("api-key", """ "api_key": "k3y of mine" """)]
    [InlineData("update-interval", """ "hub": { "UpdateInterval": "250 ms" } """)]
    [InlineData("update-interval", """ "Hub": { "update-interval": "00:00:00.25" } """)]
    [InlineData("streams", """ "eventStreamsMax": 1000 """)]
    public void A_JSON_setting_is_accepted_in_every_spelling(string setting, string members)
    {
        Assert.Equal(Expected[setting], Read(json: $$"""{ "Presence": { {{members}} } }""")[setting]);
        Assert.Equal(
            Expected[setting],
            Read(json: ("\uFEFF{\"presence\":{" + members.Trim() + "\n}\n}").ReplaceLineEndings("\r\n"))[setting]
        );
    }

    [Theory]
    [InlineData("cluster-name", "cluster-name = \"Räume 7\"")]
    [InlineData("cluster-name", "clusterName: Räume 7")]
    [InlineData("token", "token = \"0123456789abcdef0123\n\"")]
    [InlineData("token", "token = ${?NOBODY_HAS_SET_THIS}\ntoken = 0123456789abcdef0123 # mine")]
    [InlineData("seeds", "seeds = [\"127.0.0.1:4053\", \"[::1]:4054\",]")]
    [InlineData("seeds", "seeds = [\n\"127.0.0.1:4053\"\n// the second\n\"[0::1]:4054\"\n]")]
    [InlineData("seeds", "seeds = \"127.0.0.1:4053,[::1]:4054\"")]
    [InlineData("shards", "shards = 16, subscriber-queue = 5")]
    [InlineData("shards", "shards\n=\n16")]
    [InlineData("leave-grace", "leaveGrace = 30 s")]
    [InlineData("leave-grace", "leave-grace = \"00:00:30\"")]
    [InlineData("interval", "gossip { interval = 500ms }")]
    [InlineData("interval", "gossip.interval = ${presence.flush-window}\nflush-window = 500 ms")]
    [InlineData("interval", "\"gossip\": { \"interval\": \"500 millis\" }")]
    [InlineData("multicast", "discovery\n{\n  multicast = yes\n}")]
    [InlineData("meta", "limits.meta = 2 KiB")]
    [InlineData("meta", "limits.meta = 2 kib")]
    [InlineData("meta", "limits { meta = 4 KiB }, limits { meta = 2048 b }")]
    public void A_HOCON_setting_is_accepted_in_every_spelling(string setting, string lines)
    {
        Assert.Equal(Expected[setting], Read(hocon: $"presence {{\n{lines}\n}}")[setting]);
        Assert.Equal(Expected[setting], Read(hocon: $"\uFEFF{{ Presence : {{\n{lines}\n}} }}".ReplaceLineEndings("\r\n"))[setting]);
    }

    [Fact]
    public void Valid_settings_that_resemble_mistakes_are_accepted()
    {
        Assert.Equal("", ErrorsOf(json: """{ "PresenceBackendUrl": "http://10.0.0.4", "Login": { "Url": "http://10.0.0.5" } }"""));
        Assert.Equal("", ErrorsOf(hocon: "presence.token = \"x${9 and so on, 20 bytes\""));
    }

    [Fact]
    public void Enumerated_values_ignore_case() =>
        Assert.Equal("", ErrorsOf(variables: ["PRESENCE_MEMBERSHIP_KIND=Own", "PRESENCE_MEMBERSHIP_PRESET=LAN"]));

    [Theory]
    [InlineData("""["chat.example", "localhost"]""")]
    [InlineData("\"chat.example, localhost\"")]
    [InlineData("\"chat.example;localhost\"")]
    public void AllowedHosts_accepts_an_array_commas_or_semicolons(string hosts)
    {
        var configuration = new ConfigurationBuilder()
            .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "AllowedHosts": {{hosts}} }""")))
            .Build();

        Assert.Equal("chat.example;localhost", HostSettings.From(configuration, []).AllowedHosts);
    }

    [Fact]
    public void An_empty_variable_keeps_the_value_from_the_file() =>
        Assert.Equal(
            Expected["seeds"],
            Read(variables: ["PRESENCE_SEEDS="], json: """{ "Presence": { "seeds": ["127.0.0.1:4053", "[::1]:4054"] } }""")["seeds"]
        );

    [Theory]
    [InlineData("Presence__Seeds=")]
    [InlineData("Presence__Seeds=", "--seeds", "")]
    [InlineData("PRESENCE_SEEDS=127.0.0.1:4053,[::1]:4054", "--seeds= ")]
    public void An_empty_value_keeps_the_value_from_a_source_with_lower_precedence(string variable, params string[] arguments) =>
        Assert.Equal(
            Expected["seeds"],
            Read(arguments, [variable], """{ "Presence": { "seeds": ["127.0.0.1:4053", "[::1]:4054"] } }""")["seeds"]
        );

    /// <summary>Falling back could select a publicly known secret from a template.</summary>
    [Fact]
    public void An_empty_secret_is_rejected_even_if_another_source_has_a_value() =>
        Assert.Contains(
            "--token or PRESENCE_TOKEN is empty",
            ErrorsOf(["--token", ""], json: $$"""{ "Presence": { "token": "{{Token}}" } }"""),
            StringComparison.Ordinal
        );

    [Fact]
    public void An_empty_cluster_token_is_rejected_in_code_and_in_HOCON()
    {
        Environment.SetEnvironmentVariable("A_SECRET_THAT_DID_NOT_ARRIVE", "");

        Assert.Equal(
            "Token = empty: expected a secret; to use none, remove the setting",
            $"{Assert.Single(new PresenceTrackerOptions { Token = "" }.Faults())}"
        );
        Assert.Contains(
            "line 1: presence.token = ${A_SECRET_THAT_DID_NOT_ARRIVE}, which is empty",
            ErrorsOf(hocon: "presence.token = ${?A_SECRET_THAT_DID_NOT_ARRIVE}"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("seeds", """ "Seeds": "127.0.0.1:4053,[::1]:4054" """)]
    [InlineData("seeds", """ "seeds": ["127.0.0.1:4053", "::1:4054"] """)]
    [InlineData("node-port", """ "NodePort": 4055 """)]
    [InlineData("leave-grace", """ "LeaveGrace": "30 s" """)]
    [InlineData("interval", """ "Gossip": { "Interval": "500 ms" } """)]
    public void An_application_can_read_the_settings_from_its_own_section(string setting, string members)
    {
        var options = new PresenceTrackerOptions();
        var section = new ConfigurationBuilder()
            .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Chat": { {{members}} } }""")))
            .Build()
            .GetSection("Chat");

        NodeSection.Read(section, options);

        Assert.Equal(Expected[setting], ValuesOf(options)[setting]);
    }

    /// <summary>.NET represents an empty array as an empty string, which coexists with the items from another source.</summary>
    [Theory]
    [InlineData("[]", "Chat:Seeds:0=127.0.0.1:4053", "Chat:Seeds:1=[::1]:4054")]
    [InlineData("""["127.0.0.1:4053", "[::1]:4054"]""", "Chat:Seeds=")]
    public void An_empty_list_in_an_application_section_does_not_hide_items_from_another_source(string list, params string[] variables)
    {
        var options = new PresenceTrackerOptions();
        var configuration = new ConfigurationBuilder()
            .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Chat": { "Seeds": {{list}} } }""")))
            .AddInMemoryCollection(
                variables.Select(variable => variable.Split('=', 2)).Select(parts => KeyValuePair.Create(parts[0], (string?)parts[1]))
            );

        NodeSection.Read(configuration.Build().GetSection("Chat"), options);

        Assert.Empty(options.Faults());
        Assert.Equal(Expected["seeds"], ValuesOf(options)["seeds"]);
    }

    [Theory]
    [InlineData("--seeds needs a value", "--seeds")]
    [InlineData("unknown argument --tokn; did you mean --token?", "--tokn=" + Token)]
    [InlineData("unknown argument --port; did you mean --node-port?", "--port", "4055")]
    [InlineData(
        "--urls \"http://127.0.0.1:5000\": expected http://HOST:PORT without quotes",
        "--urls=\"http://127.0.0.1:5000\"",
        "--insecure"
    )]
    [InlineData(
        "--urls http://127.0.0.1:5000 http://127.0.0.1:5001: expected http://HOST:PORT",
        "--urls=http://127.0.0.1:5000 http://127.0.0.1:5001",
        "--insecure"
    )]
    [InlineData("--hub-update-interval 100: expected a duration, such as 500 ms", "--hub-update-interval", "100")]
    [InlineData("presence.leave-grace = 100: expected a duration from 0 ms to 1 d, such as 500 ms", "--leave-grace", "100")]
    [InlineData("presence.seeds = nowhere: expected a list of at most 1000 addresses", "--seeds", "nowhere")]
    [InlineData("presence.seeds = 2001:db8::5:6: expected a list of at most 1000 addresses", "--seeds", "2001:db8::5:6")]
    public void An_invalid_argument_is_rejected_with_the_cause(string cause, params string[] arguments) =>
        Assert.Contains(cause, ErrorsOf(arguments: arguments), StringComparison.Ordinal);

    [Theory]
    [InlineData("unknown environment variable PRESENCE_TOKN; did you mean PRESENCE_TOKEN?", "PRESENCE_TOKN=" + Token)]
    [InlineData("unknown environment variable PRESENCE_PORT; did you mean PRESENCE_NODE_PORT?", "PRESENCE_PORT=4055")]
    [InlineData("unknown environment variable PRESENCE_PUBLIC_HOST; did you mean PRESENCE_NODE_PUBLIC_HOST?", "PRESENCE_PUBLIC_HOST=node1")]
    [InlineData("unknown environment variable PRESENCE_CLUSTER; did you mean PRESENCE_CLUSTER_NAME?", "PRESENCE_CLUSTER=blue")]
    [InlineData(
        "Presence:seeds = (hidden): expected the same form in all sources: either a list or comma-separated text",
        "Presence__seeds=a:1",
        "Presence__seeds__0=b:1"
    )]
    [InlineData(
        "unknown environment variable PRESENCE_CONFIG_FILE; did you mean PRESENCE_CONFIG?",
        "PRESENCE_CONFIG_FILE=/etc/presence/node.conf"
    )]
    [InlineData(
        "unknown environment variable PRESENCE_DISCOVERY_SERVICE_NAME; did you mean PRESENCE_DISCOVERY_AKKA_SERVICE_NAME?",
        "PRESENCE_DISCOVERY_SERVICE_NAME=chat"
    )]
    [InlineData(
        "unknown environment variable PRESENCE_TLS_CERT; did you mean PRESENCE_TLS_CERTIFICATE?",
        "PRESENCE_TLS_CERT=/etc/presence/node.crt"
    )]
    [InlineData("unknown environment variable PRESENCE_TOPICS_MAX; did you mean PRESENCE_HUB_TOPICS_MAX?", "PRESENCE_TOPICS_MAX=10")]
    [InlineData(
        "Logging:LogLevel:PresenceTracker Info: expected Trace, Debug, Information, Warning",
        "Logging__LogLevel__PresenceTracker=Info"
    )]
    [InlineData("Logging:LogLevel Debug: expected a level for each category, such as Logging:LogLevel:Default", "Logging__LogLevel=Debug")]
    [InlineData(
        "presence.token = $(PRESENCE_SECRET): expected a real secret instead of the placeholder",
        "PRESENCE_TOKEN=$(PRESENCE_SECRET)"
    )]
    [InlineData(
        "AllowedHosts https://chat.example: expected a name such as presence.example, without http:// and port",
        "AllowedHosts=https://chat.example"
    )]
    [InlineData("PRESENCE_API_KEY is given twice", "PRESENCE_API_KEY=a", "PRESENCE_APIKEY=b")]
    [InlineData(
        "PRESENCE_TOKEN and PRESENCE_TOKEN_FILE are both set: remove one of them",
        "PRESENCE_TOKEN=" + Token,
        "PRESENCE_TOKEN_FILE=/etc/hostname"
    )]
    [InlineData("--token or PRESENCE_TOKEN is empty", "PRESENCE_TOKEN=", "PRESENCE_TOKEN_FILE=")]
    [InlineData("--api-key or PRESENCE_API_KEY is empty", "PRESENCE_API_KEY=")]
    [InlineData("--api-key or PRESENCE_API_KEY is empty", "PRESENCE_API_KEY_FILE=")]
    [InlineData(
        "Presence:hubb:TopicsMax = (hidden): expected a known option; did you mean Presence:Hub:TopicsMax?",
        "Presence__hubb__TopicsMax=1"
    )]
    public void An_invalid_variable_is_rejected_with_the_cause(string cause, params string[] variables) =>
        Assert.Contains(cause, ErrorsOf(variables: variables), StringComparison.Ordinal);

    [Theory]
    [InlineData(
        "line 3: Presence:tokn = (hidden): expected a known option; did you mean Presence:Token?",
        "{ \"Presence\": {\n\"shards\": 4,\n\"tokn\": \"x\" } }"
    )]
    [InlineData("line 2: Presense = (hidden): expected a known key; did you mean Presence?", "{\n\"Presense\": { \"token\": \"x\" } }")]
    [InlineData(
        "line 2: Logging:LogLevels = (hidden): expected a known key; did you mean LogLevel?",
        "{ \"Logging\": {\n\"LogLevels\": { \"Default\": \"Debug\" } } }"
    )]
    [InlineData(
        "line 1: allowed_hosts = (hidden): expected a known key; did you mean AllowedHosts?",
        "{ \"allowed_hosts\": \"chat.example\" }"
    )]
    [InlineData(
        "line 1: PresenceTracker = (hidden): expected a known key; did you mean Presence?",
        "{ \"PresenceTracker\": { \"NodePort\": 5 } }"
    )]
    [InlineData("line 1: Presence.NodePort = (hidden): expected a known key; did you mean Presence?", "{ \"Presence.NodePort\": 5 }")]
    [InlineData("line 1: NodePort = (hidden): expected a known key; did you mean Presence:node-port?", "{ \"NodePort\": 5 }")]
    [InlineData("Presence = (hidden): expected a section", "{ \"Presence\": \"on\" }")]
    [InlineData(
        "Presence:ApiKey = (hidden): expected no value, because Presence:api-key is the same option",
        """{ "Presence": { "ApiKey": "a", "api-key": "b" } }"""
    )]
    [InlineData(
        "Presence:hub:UpdateInterval 100: expected a duration, such as 500 ms, 30 s, 5 m or 00:00:30",
        """{ "Presence": { "hub": { "UpdateInterval": 100 } } }"""
    )]
    public void An_invalid_JSON_file_is_rejected_with_the_cause(string cause, string json) =>
        Assert.Contains(cause, ErrorsOf(json: json), StringComparison.Ordinal);

    [Theory]
    [InlineData(
        "line 8: Hocon = unmatched }: expected one } for each {",
        "presence {\n  limits {\n    meta = 2 KiB\n  }\n  }\n  token = \"0123456789abcdef0123\"\n  shards = 4\n}"
    )]
    [InlineData(
        "line 6: token = (hidden): expected a key under presence or akka; did you mean presence.token?",
        "presence {\n  limits {\n    meta = 2 KiB\n  }\n  }\n  token = \"0123456789abcdef0123\"\n  shards = 4\n}"
    )]
    [InlineData("line 1: presence = unclosed {: expected a closing } for the section", "presence {\n shards = 4\n")]
    [InlineData(
        "line 2: presence.token = (hidden): expected a closing quote on the same line",
        "presence {\n token = \"0123456789abcdef0123\n shards = 4 }"
    )]
    [InlineData("line 2: presence.tokn = (hidden): expected a known key; did you mean presence.token?", "presence {\n tokn = x }")]
    [InlineData("line 1: presense = (hidden): expected a key under presence or akka; did you mean presence?", "presense.shards = 4")]
    [InlineData(
        "line 1: Hocon = ${NOBODY_HAS_SET_THIS}: expected the name of a setting in this file or of an environment variable",
        "presence.token = ${NOBODY_HAS_SET_THIS}"
    )]
    [InlineData("line 1: Hocon = ${presence.token}, which refers to itself", "presence.token = ${presence.token}")]
    [InlineData(
        "line 1: Hocon = (hidden): expected text, a list or a section, but not a mix of them",
        "presence.seeds = ${?PATH} [\"127.0.0.1:4053\"]"
    )]
    [InlineData("line 1: presence.cluster-name = (hidden): expected a file saved as UTF-8", "presence.cluster-name = R\uFFFDume")]
    [InlineData("line 1: Hocon = include ", "include \"no-such.conf\"")]
    [InlineData("line 1: presence.seeds = +=: expected = with the whole list, because += is not supported", "presence.seeds += \"a:1\"")]
    [InlineData("line 2: presence.shards = nothing: expected a value", "presence {\n shards =\n}")]
    [InlineData(
        "presence.cluster-name = (hidden): expected quotes around text that contains =, and one setting per line",
        "presence.cluster-name = \"a\" presence.shards = 4"
    )]
    [InlineData("line 2: presence.leave-grace = 30: expected a duration from 0 ms to 1 d", "\npresence.leave-grace = 30")]
    [InlineData("; set this with --node-port, PRESENCE_NODE_PORT or appsettings.json", "presence.node-port = 4055")]
    [InlineData("; set this with --hub-topics-max", "presence.hub { update-interval = 100 ms }")]
    [InlineData(
        "line 1: presence.token = (hidden): expected ${NAME} outside the quotes, because substitutions do not work inside them",
        "presence.token = \"${PRESENCE_TOKEN}\""
    )]
    [InlineData(
        "line 1: presence.tls.key = \\k: expected \\\\ for a backslash, or / in file paths",
        "presence.tls.key = \"C:\\keys\\node.key\""
    )]
    public void An_invalid_HOCON_file_is_rejected_with_the_cause(string cause, string hocon) =>
        Assert.Contains(cause, ErrorsOf(hocon: hocon), StringComparison.Ordinal);

    /// <summary>A seed list of ten times the limit allocates about ten times as much, and yields a single error.</summary>
    [Fact]
    public void Allocations_for_reading_a_file_grow_linearly_with_its_length()
    {
        Assert.InRange(AllocatedBytes(10_000, ForJson), 1, 15 * AllocatedBytes(1_000, ForJson));
        Assert.InRange(AllocatedBytes(10_000, ForHocon), 1, 15 * AllocatedBytes(1_000, ForHocon));

        string ForJson(string seeds) => ErrorsOf(json: $$"""{ "Presence": { "seeds": [{{seeds}}] } }""");
        string ForHocon(string seeds) => ErrorsOf(hocon: $"presence.seeds = [{seeds}]");
        static long AllocatedBytes(int count, Func<string, string> read)
        {
            var seeds = string.Join(", ", Enumerable.Range(1, count).Select(port => $"\"127.0.0.1:{port}\""));
            var before = GC.GetAllocatedBytesForCurrentThread();
            var errorText = read(seeds);
            var cost = GC.GetAllocatedBytesForCurrentThread() - before;
            Assert.Equal(count > 1_000 ? 1 : 0, errorText.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
            return cost;
        }
    }

    private Dictionary<string, string> Read(
        string[]? arguments = null,
        string[]? variables = null,
        string? json = null,
        string? hocon = null
    )
    {
        List<string> errors = [];
        var values = Read(arguments, variables, json, hocon, errors);
        Assert.Equal([], errors);
        return values;
    }

    private string ErrorsOf(string[]? arguments = null, string[]? variables = null, string? json = null, string? hocon = null)
    {
        List<string> errors = [];
        Read(arguments, variables, json, hocon, errors);
        return string.Join('\n', errors);
    }

    // Reads the settings as the Host does, without starting it.
    private Dictionary<string, string> Read(string[]? arguments, string[]? variables, string? json, string? hocon, List<string> errors)
    {
        var builder = new ConfigurationBuilder();
        if (json is not null)
            builder.AddJsonFile(_folder.Write("appsettings.json", json));
        var set = (variables ?? [])
            .Select(variable => variable.Split('=', 2))
            .Select(parts => KeyValuePair.Create(parts[0], (string?)parts[1]))
            .ToList();
        builder.AddInMemoryCollection(
            set.Select(variable => KeyValuePair.Create(variable.Key.Replace("__", ":", StringComparison.Ordinal), variable.Value))
        );
        builder.AddInMemoryCollection(HostArguments.FromEnvironment(set, errors));
        builder.AddInMemoryCollection(
            HostArguments.Parse(
                [.. arguments ?? [], .. hocon is null ? (string[])[] : ["--config", _folder.Write("node.conf", hocon)]],
                errors
            )
        );
        var settings = HostSettings.From(builder.Build(), errors);
        var (options, hub) = (new PresenceTrackerOptions(), new PresenceHubOptions());
        settings.ApplyTo(options);
        settings.ApplyTo(hub);
        if (options.Faults() is { IsEmpty: false } found)
        {
            errors.AddRange(found.Select(StartupErrors.Of));
            return new();
        }

        var values = ValuesOf(options);
        values["api-key"] = settings.ApiKey ?? "";
        values["update-interval"] = $"{hub.UpdateInterval}";
        values["streams"] = settings.EventStreamsMax.ToString(CultureInfo.InvariantCulture);
        return values;
    }

    private static Dictionary<string, string> ValuesOf(PresenceTrackerOptions options)
    {
        var settings = options.Read().Settings;
        return new()
        {
            ["cluster-name"] = settings.ClusterName,
            ["token"] = settings.Token is { } token ? Convert.ToHexString([.. token.Prove([1])]) : "",
            ["seeds"] = string.Join(' ', settings.Seeds),
            ["node-port"] = $"{options.NodePort}",
            ["shards"] = $"{settings.ShardCount}",
            ["leave-grace"] = $"{settings.LeaveGrace}",
            ["interval"] = $"{settings.GossipInterval}",
            ["multicast"] = $"{settings.DiscoveryMulticast}",
            ["meta"] = $"{settings.MetaBytesMax}",
        };
    }
}
