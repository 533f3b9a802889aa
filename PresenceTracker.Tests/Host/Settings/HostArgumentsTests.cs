using Microsoft.Extensions.Configuration;
using PresenceTracker.Host;
using PresenceTracker.Host.Settings;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Host.Settings;

public sealed class HostArgumentsTests
{
    [Theory]
    [InlineData("unknown argument --nonsense", "--nonsense")]
    [InlineData("unknown argument node-port", "node-port", "1")]
    [InlineData("--node-port needs a value: --node-port PORT", "--node-port")]
    [InlineData("--seeds needs a value", "--seeds", "--insecure")]
    [InlineData("--node-port is given twice", "--node-port", "1", "--node-port=2")]
    [InlineData("--node-port x: expected a whole number from 0", "--node-port", "x")]
    [InlineData("--node-port 65536: expected a whole number from 0", "--node-port=65536")]
    [InlineData("--node-port -1: expected a whole number from 0", "--node-port=-1")]
    [InlineData("--insecure perhaps: expected on or off, true or false", "--insecure=perhaps")]
    [InlineData("--urls nowhere: ", "--urls", "nowhere")]
    [InlineData(
        "--urls http://127.0.0.1:4053 and --node-port 4053 use the same port: change one of them",
        "--urls",
        "http://127.0.0.1:4053"
    )]
    [InlineData("--urls http://127.0.0.1:99999: ", "--urls", "http://127.0.0.1:99999")]
    [InlineData("--urls nowhere: ", "--urls", "nowhere", "--api-key", "secret")]
    [InlineData("--allowed-origins nowhere: ", "--allowed-origins", "nowhere")]
    [InlineData("--allowed-origins https://a.example/path: ", "--allowed-origins", "https://a.example/path")]
    [InlineData("--path-base https://a.example/presence: ", "--path-base", "https://a.example/presence")]
    [InlineData("--otlp-endpoint nowhere: ", "--otlp-endpoint", "nowhere")]
    [InlineData("--api-key or PRESENCE_API_KEY is empty", "--api-key", "")]
    [InlineData("--api-key or PRESENCE_API_KEY is empty", "--api-key= ")]
    [InlineData("--token or PRESENCE_TOKEN is empty", "--token", "")]
    [InlineData(
        "presence.discovery.multicast = perhaps: expected on or off, true or false (option: --discovery-multicast or "
            + "PRESENCE_DISCOVERY_MULTICAST)",
        "--discovery-multicast=perhaps"
    )]
    [InlineData("--event-streams-max 0: expected a whole number from 1 to 2147483647", "--event-streams-max", "0")]
    [InlineData("more than one value follows --api-key: quote a value that contains spaces", "--api-key", "my", "little", "secret")]
    [InlineData("--api-key or PRESENCE_API_KEY: expected a real secret instead of the placeholder", "--api-key", "${API_KEY}")]
    [InlineData("--api-key or PRESENCE_API_KEY: expected a real secret instead of the placeholder", "--api-key", "...")]
    [InlineData("--api-key or PRESENCE_API_KEY: expected a single line of text", "--api-key", "# the key\nsecret")]
    [InlineData("akka.remote.dot-netty.tcp.public-hostname = node1:4053: expected a host name", "--node-public-host", "node1:4053")]
    [InlineData("--webhook-url nowhere: expected a URL", "--webhook-url", "nowhere", "--webhook-secret", WebhookBackend.Secret)]
    [InlineData("--webhook-secret or PRESENCE_WEBHOOK_SECRET: expected 24 to 64 bytes in base64", "--webhook-url", "http://127.0.0.1:5001")]
    [InlineData("--webhook-secret or PRESENCE_WEBHOOK_SECRET: expected 24 to 64 bytes in base64", "--webhook-secret", "our little secret")]
    [InlineData("KeysPerTopicMax must be at least 1, but is 0", "--hub-keys-per-topic-max", "0")]
    public void An_invalid_argument_is_reported_with_its_name_and_the_cause(string message, params string[] arguments) =>
        Assert.StartsWith(
            message,
            Assert.Throws<HostStartException>(() => HostApplication.Build(arguments)).Message,
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData(true, "http://127.0.0.1:4053", "0.0.0.0", 4053)]
    [InlineData(true, "http://*:4053", "10.0.0.1", 4053)]
    [InlineData(true, "http://[::]:4053", "node1", 4053)]
    [InlineData(false, "http://127.0.0.1:4053", "10.0.0.1", 4053)]
    [InlineData(false, "http://127.0.0.1:4053", "node1", 4053)]
    [InlineData(false, "http://127.0.0.1:4053", "127.0.0.1", 4054)]
    [InlineData(false, "http://127.0.0.1:0", "127.0.0.1", 0)]
    public void Equal_HTTP_and_node_ports_conflict_only_if_their_addresses_overlap(bool conflicts, string url, string host, int port) =>
        Assert.Equal(conflicts, LoopbackHosts.ConflictsWith(url, host, port));

    [Theory]
    [InlineData("--tokn", "hunter22")]
    [InlineData("--api-key", "my", "hunter22")]
    [InlineData("--webhook-url", "\"https://hook:hunter22@backend.example/\"")]
    public void An_error_does_not_show_a_value_that_may_be_a_secret(params string[] arguments) =>
        Assert.DoesNotContain(
            "hunter22",
            Assert.Throws<HostStartException>(() => HostApplication.Build(arguments)).Message,
            StringComparison.Ordinal
        );

    [Fact]
    public void A_missing_configuration_file_is_reported_with_its_full_path()
    {
        var path = Path.GetFullPath("/no/such/file");

        Assert.StartsWith(
            $"HoconFile = {path} (Could not find a part of the path '{path}'.): expected a readable file "
                + "(option: --config or PRESENCE_CONFIG)",
            Assert.Throws<HostStartException>(() => HostApplication.Build(["--config", "/no/such/file"])).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void All_invalid_arguments_and_settings_are_reported_together()
    {
        using var folder = new TestFolder();
        var file = folder.Write(
            "node.conf",
            """
            presence {
              membership { kind = raft, preset = metro, protocol-period = 200 ms, probe-timeout = 500 ms }
              limits.topic = 10 KiB
              tls { certificate = "/no/such.crt", key = "/no/such.key", authority = "/no/such/ca.crt" }
            }
            """
        );
        var message = Assert
            .Throws<HostStartException>(() =>
                HostApplication.Build([
                    "--nonsense",
                    "--node-port",
                    "x",
                    "--urls",
                    "http://0.0.0.0:0;nowhere",
                    "--seeds",
                    "a b:1,nowhere",
                    "--token",
                    "short",
                    "--config",
                    file,
                    "--node-host",
                    "a b",
                    "--otlp-endpoint",
                    "nowhere",
                    "--event-streams-max",
                ])
            )
            .Message;

        string[] expected =
        [
            "unknown argument --nonsense; see --help",
            "--event-streams-max needs a value: --event-streams-max NUMBER",
            "--urls nowhere: Invalid url: 'nowhere'",
            "--node-port x: expected a whole number from 0 to 65535",
            "--otlp-endpoint nowhere: expected a URL such as http://127.0.0.1:4317",
            "http://0.0.0.0:0 can be reached from other machines, so anyone could write to it: set --api-key KEY, "
                + "enable user tokens with --jwt-secret or --jwt-issuer, or allow this with --insecure",
            "akka.remote.dot-netty.tcp.hostname = a b: expected a host name or an IP address (option: --node-host or PRESENCE_NODE_HOST)",
            "akka.remote.dot-netty.tcp.public-hostname = a b: expected a host name or an IP address, at most 249 bytes, that other "
                + "nodes can dial (option: --node-public-host or PRESENCE_NODE_PUBLIC_HOST)",
            "presence.token = (hidden): expected no value, or text of 16 to 255 bytes of UTF-8 (option: --token or PRESENCE_TOKEN)",
            .. ((string[])["a b:1", "nowhere"]).Select(seed =>
                $"presence.seeds = {seed}: expected a list of at most 1000 addresses, each host:port with a port from 1 to 65535, "
                + $"at most 255 bytes (option: --seeds or PRESENCE_SEEDS)"
            ),
            $"{file}, line 2: presence.membership.kind = raft: expected auto, own, akka-cluster",
            $"{file}, line 2: presence.membership.preset = metro: expected lan, local, wan",
            $"{file}, line 2: presence.membership.probe-timeout = 500 ms: expected a duration from 10 ms to 180 ms, such as 500 "
                + $"ms, 30 s, 5 m or 00:00:30, or preset",
            $"{file}, line 3: presence.limits.topic = 10 KiB: expected 1 b to 512 b, such as 512 b or 4 KiB",
            $"{file}, line 4: presence.tls.certificate = /no/such.crt (Could not find a part of the path '{Path.GetFullPath("/no/such.crt")}'.): "
                + $"expected a readable file",
            $"{file}, line 4: presence.tls.key = /no/such.key (Could not find a part of the path '{Path.GetFullPath("/no/such.key")}'.): expected a "
                + $"readable file",
            $"{file}, line 4: presence.tls.authority = /no/such/ca.crt (Could not find a part of the path '{Path.GetFullPath("/no/such/ca.crt")}'.): "
                + $"expected a readable file",
        ];
        Assert.Equal(string.Join("; ", expected), message);
    }

    [Fact]
    public void Without_arguments_the_Host_listens_on_loopback()
    {
        var settings = Read([]);

        Assert.Equal(("http://127.0.0.1:5000", "127.0.0.1", 4053), (settings.Urls, settings.Node.NodeHost, settings.Node.NodePort));
    }

    [Theory]
    [InlineData("http://127.0.0.1:5001;http://127.0.0.1:5002")]
    [InlineData("http://127.0.0.1:5001,http://127.0.0.1:5002")]
    [InlineData("http://127.0.0.1:5001, http://127.0.0.1:5002")]
    [InlineData("http://127.0.0.1:5001 ; http://127.0.0.1:5002;")]
    public void URLs_can_be_separated_by_semicolons_or_commas(string urls) =>
        Assert.Equal("http://127.0.0.1:5001;http://127.0.0.1:5002", Read(["--urls", urls]).Urls);

    /// <summary>ASP.NET Core would otherwise serve the base image's port on all interfaces, bypassing the API key check.</summary>
    [Theory]
    [InlineData("")]
    [InlineData(" ; ")]
    public void An_empty_ASPNETCORE_URLS_variable_keeps_the_default_URL(string urls)
    {
        List<string> errors = [];

        Assert.Equal(
            HostOption.DefaultUrls,
            HostSettings.From(new ConfigurationBuilder().AddInMemoryCollection([new("urls", urls)]).Build(), errors).Urls
        );
        Assert.Equal([], errors);
    }

    [Fact]
    public void The_string_form_of_the_settings_does_not_contain_the_API_key() =>
        Assert.DoesNotContain("secret", Read(["--api-key", "secret"]).ToString(), StringComparison.Ordinal);

    [Fact]
    public void Unknown_variables_are_reported_except_for_Kubernetes_service_variables()
    {
        Dictionary<string, string?> variables = new()
        {
            ["PATH"] = "/bin",
            ["PRESENCE_IMAGE_TAG"] = "1.2",
            ["PRESENCE_API_KEY"] = "secret",
            ["PRESENCE_SERVICE_HOST"] = "10.96.0.11",
            ["PRESENCE_SERVICE_PORT_HTTP"] = "80",
            ["PRESENCE_PORT"] = "tcp://10.96.0.11:80",
            ["PRESENCE_SERVICE_PORT"] = "80",
            ["PRESENCE_SERVICE_PORT_NAME"] = "80",
            ["PRESENCE_PORT_5000_TCP"] = "tcp://10.96.0.11:5000",
            ["PRESENCE_PORT_5000_TCP_PROTO"] = "tcp",
            ["PRESENCE_PORT_5000_TCP_PORT"] = "5000",
            ["PRESENCE_PORT_5000_TCP_ADDR"] = "10.96.0.11",
            ["PRESENCE_NODE_SERVICE_HOST"] = "10.96.0.12",
            ["PRESENCE_NODE_PORT"] = "tcp://10.96.0.12:4053",
            ["PRESENCE_NODE_PORT_4053_TCP"] = "tcp://10.96.0.12:4053",
            ["PRESENCE_NODE_PUBLIC_PORT"] = "udp://10.96.0.13:4053",
        };
        List<string> errors = [];

        Assert.Equal(["PRESENCE_IMAGE_TAG"], HostArguments.Unknown(variables));
        Assert.Equal([HostOption.ApiKey.Key], HostArguments.FromEnvironment(variables, errors).Keys);
        Assert.Equal([], errors);
    }

    [Fact]
    public void An_ignored_settings_file_and_quoted_variables_are_detected()
    {
        using var folder = new TestFolder();
        var file = folder.Write("appsettings.json", """{ "presence": { "NodePort": 4055 } }""");

        Assert.Equal(file, SettingsFile.FindIgnoredFile(Path.GetDirectoryName(file)!));
        Assert.Null(SettingsFile.FindIgnoredFile(Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory)));
        Assert.Equal(
            ["PRESENCE_API_KEY"],
            HostArguments.Quoted([new("PRESENCE_API_KEY", "\"secret\""), new("PRESENCE_CLUSTER_NAME", "blue"), new("PRESENCE_TOKEN", "\"")])
        );
    }

    /// <summary>Such variables occur in an environment file that several programs share.</summary>
    [Theory]
    [InlineData("PRESENCE_ENABLED", "true")]
    [InlineData("PRESENCE_LOG", "debug")]
    [InlineData("PRESENCE_SERVICE", "chat")]
    [InlineData("PRESENCE_TIME", "5")]
    [InlineData("PRESENCE_CLUSTER_URL", "http://10.0.0.4")]
    [InlineData("PRESENCE_PORT", "")]
    [InlineData("PRESENCE_TOKN", " ")]
    public void An_unrelated_or_empty_variable_does_not_prevent_startup(string variable, string value)
    {
        List<string> errors = [];

        Assert.Empty(HostArguments.FromEnvironment([KeyValuePair.Create(variable, (string?)value)], errors));
        Assert.Equal([], errors);
        Assert.Equal([variable], HostArguments.Unknown([KeyValuePair.Create(variable, (string?)value)]));
    }

    [Fact]
    public void Arguments_are_applied_to_the_tracker_options()
    {
        var options = new PresenceTrackerOptions();

        Read([
                "--node-host",
                "0.0.0.0",
                "--node-public-host=a.example",
                "--node-port",
                "1",
                "--cluster-name",
                "c",
                "--seeds",
                "b:1, c:2",
                "--discovery-dns",
                "d:1,e:2",
                "--discovery-file",
                "nodes",
                "--discovery-multicast",
                "--token",
                "a \"secret\", sixteen bytes",
            ])
            .ApplyTo(options);

        Assert.Equal(("0.0.0.0", "a.example", 1), (options.NodeHost, options.NodePublicHost, options.NodePort));
        var settings = options.Read().Settings;
        Assert.Equal("c", settings.ClusterName);
        Assert.Equal(["b:1", "c:2"], settings.Seeds.AsEnumerable());
        Assert.Equal(["d:1", "e:2"], settings.DiscoveryDns.AsEnumerable());
        Assert.Equal(Path.GetFullPath("nodes"), settings.DiscoveryFile);
        Assert.True(settings.DiscoveryMulticast);
        Assert.NotNull(settings.Token);
    }

    [Theory]
    [InlineData("node.conf")]
    [InlineData("demo.conf")]
    [InlineData("large-cluster.conf")]
    public void Arguments_override_the_bundled_configuration_files(string file)
    {
        var path = Path.Combine(Repository.Root, "config", file);
        var options = new PresenceTrackerOptions();

        Read(["--config", path, "--cluster-name", "mine"]).ApplyTo(options);

        Assert.Equal("mine", options.Read().Settings.ClusterName);
    }

    [Theory]
    [InlineData("cursor,Drag")]
    [InlineData(" cursor ; Drag, ")]
    [InlineData("'cursor, Drag'")]
    public void Replaceable_messages_are_added_to_the_default(string names)
    {
        var options = new PresenceHubOptions();

        Read(["--hub-replaceable-messages", names]).ApplyTo(options);

        Assert.Equal(["presence-cursor", "cursor", "Drag"], options.ReplaceableMessages);
    }

    [Fact]
    public void The_sort_field_reaches_the_hub_options()
    {
        var options = new PresenceTracker.SignalR.Hubs.PresenceHubOptions();

        Read(["--hub-sort-by", "user.name"]).ApplyTo(options);

        Assert.Equal("user.name", options.SortBy);
    }

    [Fact]
    public void The_bundled_node_configuration_has_the_default_values()
    {
        var options = new PresenceTrackerOptions();
        Read(["--config", Path.Combine(Repository.Root, "config", "node.conf")]).ApplyTo(options);

        var file = options.Read().Config;
        var reference = PresenceTracker.Configuration.PresenceConfig.Reference;

        foreach (
            var key in (string[])
                [
                    "shards",
                    "leave-grace",
                    "removed-after",
                    "subscriber-queue",
                    "membership.preset",
                    "limits.topic",
                    "limits.key",
                    "limits.meta",
                ]
        )
        {
            Assert.Equal(reference.GetString("presence." + key), file.GetString("presence." + key));
        }
    }

    /// <summary>After you change an option, copy the table from the failure message into the manual.</summary>
    [Theory]
    [InlineData("docs/reference/configuration.md", false)]
    [InlineData("docs/internals/tuning.md", true)]
    public void The_manual_lists_every_option_and_the_help_omits_those_of_the_protocol(string path, bool tunesProtocol)
    {
        var options = HostOption.All.Where(option => option.TunesProtocol == tunesProtocol).ToList();
        var rows = options
            .Select(option => $"| `{string.Join(' ', option.Argument, option.Value).Trim()}` | {option.Default} | {option.Text} |")
            .ToList();
        var page = Repository.Read(path).Split('\n').SkipWhile(line => !line.StartsWith("| Option |", StringComparison.Ordinal));

        Assert.True(
            rows.SequenceEqual(page.Skip(2).TakeWhile(line => line.StartsWith('|'))),
            "the table must be:\n" + string.Join('\n', rows)
        );
        var help = HostArguments.HelpText();
        Assert.All(options, option => Assert.Equal(!tunesProtocol, help.Contains($"  {option.Argument} ", StringComparison.Ordinal)));
    }

    [Fact]
    public void Options_can_be_set_by_variables_and_secrets_by_file_variables()
    {
        using var folder = new TestFolder();
        var file = folder.Write("token", "from a file\n");
        List<string> errors = [];
        var variables = HostOption.All.Select(option => KeyValuePair.Create(option.Variable, (string?)"1")).ToList();
        Assert.Equal(HostOption.All.Select(option => option.Key), HostArguments.FromEnvironment(variables, errors).Keys);
        Assert.Equal(
            "from a file\n",
            HostArguments.FromEnvironment([new("PRESENCE_TOKEN_FILE", file)], errors)[HostOption.Find("token")!.Key]
        );
        Assert.Equal([], errors);
        HostArguments.FromEnvironment([new("PRESENCE_API_KEY_FILE", "/no/such/file")], errors);
        Assert.StartsWith("PRESENCE_API_KEY_FILE /no/such/file: ", Assert.Single(errors), StringComparison.Ordinal);
        HostArguments.FromEnvironment([new("PRESENCE_TOKEN_FILE", "the-secret-itself")], errors);
        Assert.DoesNotContain(errors, fault => fault.Contains("secret", StringComparison.Ordinal));
    }

    /// <summary>A Compose file that supports both forms passes the unused one as empty.</summary>
    [Fact]
    public void An_empty_secret_variable_is_ignored_if_the_other_form_is_set()
    {
        using var folder = new TestFolder();
        var file = folder.Write("token", "from a file");
        List<string> errors = [];

        Assert.Equal("from a file", TokenOf(new("PRESENCE_TOKEN", ""), new("PRESENCE_TOKEN_FILE", file)));
        Assert.Equal("given", TokenOf(new("PRESENCE_TOKEN_FILE", " "), new("PRESENCE_TOKEN", "given")));
        Assert.Equal([], errors);

        string? TokenOf(params KeyValuePair<string, string?>[] variables) =>
            HostArguments.FromEnvironment(variables, errors)[HostOption.Find("token")!.Key];
    }

    [Fact]
    public void Every_hub_property_has_an_option_unless_it_needs_application_code() =>
        Assert.Equal(
            ["AllowConcurrentHubCode", "AllowOtherKeys", "CookieRevalidationInterval", "EnricherCacheTime", "EnricherTimeout"],
            typeof(PresenceHubOptions)
                .GetProperties()
                .Select(property => property.Name)
                .Where(name => HostOption.Find(HostOption.HubPrefix + name) is null)
                .Order()
        );

    private static HostSettings Read(string[] arguments)
    {
        List<string> errors = [];
        var given = HostArguments.Parse(arguments, errors);
        var settings = HostSettings.From(new ConfigurationBuilder().AddInMemoryCollection(given).Build(), errors);
        Assert.Empty(errors);
        return settings;
    }
}
