using System.Net.Sockets;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PresenceTracker.Host;

namespace PresenceTracker.Tests.Library.Configuration;

/// <summary>How a hosted node reads the <c>Presence</c> section when the application passes no section itself.</summary>
public sealed class DefaultSectionTests : IAsyncLifetime
{
    // A private loopback address keeps other tests and test runs, which use 127.0.0.1:4053 as a seed, away from these nodes. macOS has
    // only 127.0.0.1.
    private static readonly string OwnLoopback = OperatingSystem.IsMacOS()
        ? "127.0.0.1"
        : $"127.40.{Environment.ProcessId / 250 % 250}.{(Environment.ProcessId % 250) + 1}";

    private readonly RecordingLoggerProvider _log = new(category: "");
    private readonly List<IHost> _hosts = [];
    private readonly List<Tracker> _trackers = [];

    public static TheoryData<Action<IServiceCollection>> Registrations =>
        [
            services => services.AddSignalR().AddPresence(),
            services => services.AddSignalR().AddPresenceBackplane(),
            services => services.AddSignalR().AddPresence().AddPresenceBackplane(),
            services => services.AddServerSideBlazor().AddPresence(),
        ];

    // Other categories can warn about the trackers of tests that run at the same time.
    private IEnumerable<string> Warnings =>
        from entry in _log.Entries
        where entry.Level >= LogLevel.Warning && entry.Category.StartsWith("PresenceTracker.Hosting", StringComparison.Ordinal)
        select entry.Text;

    [Theory]
    [MemberData(nameof(Registrations))]
    public void Every_registration_reads_the_Presence_section(Action<IServiceCollection> add)
    {
        var port = FreePorts.Take();
        var host = Build($$""" "NodePort": {{port}}, "leave-grace": "10 s", "Limits": { "Meta": "2 KiB" }, "ClusterName": "" """, add);

        var tracker = TrackerOf(host);

        Assert.Equal($"127.0.0.1:{port}", tracker.Self.Address);
        Assert.Equal((TimeSpan.FromSeconds(10), 2048), (tracker.Settings.LeaveGrace, tracker.Settings.MetaBytesMax));
        Assert.Empty(Warnings);
    }

    [Fact]
    public void Options_set_in_code_override_the_section()
    {
        var seed = $"127.0.0.1:{FreePorts.Take()}";
        var host = Build(
            """ "NodeHost": "0.0.0.0", "NodePort": "x", "Seeds": ["a"], "DiscoveryMulticast": true, "InMemory": true, "Shards": 4 """,
            services =>
                services.AddPresenceTracker(options =>
                {
                    (options.NodeHost, options.NodePort, options.DiscoveryMulticast, options.InMemory) = ("127.0.0.1", 0, false, false);
                    options.Seeds.Add(seed);
                })
        );

        var settings = TrackerOf(host).Settings;

        Assert.Equal((seed, false, 4), (Assert.Single(settings.Seeds), settings.DiscoveryMulticast, settings.ShardCount));
    }

    [Theory]
    [InlineData(""" "Seed": "127.0.0.1:1" """, "did you mean Presence:Seeds?")]
    [InlineData(""" "Seed": ["127.0.0.1:1"] """, "did you mean Presence:Seeds?")]
    [InlineData(""" "InMemory": true, "Limits": { "Mta": "2 KiB" } """, "did you mean Presence:Limits:Meta?")]
    [InlineData(""" "Url": "the secret of another service" """, "AddPresenceTracker(builder.Configuration.GetSection(")]
    [InlineData(""" "Token": "" """, "Presence:Token = empty")]
    [InlineData(""" "Token": "secret" """, "presence.token = (hidden)")]
    public async Task An_unknown_key_or_a_lone_invalid_token_stops_startup(string members, string detail)
    {
        var host = Build(members, services => services.AddPresenceTracker(options => options.NodePort = 0));

        var failure = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Contains(detail, failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret of", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("PresenceTracker:Seeds:0", true)]
    [InlineData("presence_tracker:Token", true)]
    [InlineData("PresenceOptions:ClusterName", true)]
    [InlineData("PresenceTracker:NodePort", false)] // The code sets it.
    [InlineData("PresenceTracker:Url", false)]
    [InlineData("PresenceApi:Token", false)]
    public void Options_in_a_section_with_a_similar_name_cause_one_warning(string key, bool warns)
    {
        var configuration = new ConfigurationBuilder().AddInMemoryCollection([new(key, "secret:1")]).Build();
        var host = Build("", services =>
            services.AddPresenceTracker(node => node.NodePort = 0).AddSingleton<IConfiguration>(configuration)
        );

        Assert.Empty(TrackerOf(host).Settings.Seeds);
        Assert.Equal(warns ? 1 : 0, Warnings.Count());
        Assert.All(Warnings, warning => Assert.Matches($"^(?!.*secret).*'{key.Split(':')[0]}'.* to 'Presence'", warning));
    }

    [Theory]
    [InlineData(""" "NodePort": "high" """, "Presence:NodePort = high")]
    [InlineData(""" "NodePort": 0, "Token": "" """, "Presence:Token = empty")]
    [InlineData(""" "NodePort": 0, "LeaveGrace": 30 """, "presence.leave-grace = 30")]
    [InlineData(""" "NodePort": 0, "InMemory": "maybe" """, "Presence:InMemory = maybe")]
    public async Task An_invalid_value_stops_startup_with_one_line(string members, string error)
    {
        var host = Build(members);

        var failure = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Contains(error, Assert.Single($"{failure}".Split('\n')), StringComparison.Ordinal);
    }

    [Fact]
    public void A_section_that_the_application_passes_replaces_all_of_the_default_except_InMemory()
    {
        var other = new ConfigurationBuilder().AddInMemoryCollection([new("Node:Seeds:0", "127.0.0.1:1")]).Build().GetSection("Node");
        var host = Build(""" "ClusterName": "blue", "Enabled": true, "InMemory": true """, services =>
            services.AddPresenceTracker(other).AddSignalR().AddPresence()
        );

        Assert.Equal(("presence", "local:1"), (TrackerOf(host).Settings.ClusterName, TrackerOf(host).Self.Address));
        Assert.Empty(Warnings);
    }

    [Fact]
    public void Binding_the_section_in_the_callback_does_not_duplicate_its_seeds()
    {
        var host = Build($$""" "NodePort": 0, "Seeds": ["127.0.0.1:{{FreePorts.Take()}}"], "Hocon": "presence.shards = 4" """, services =>
            services
                .AddPresenceTracker()
                .AddOptions<PresenceTrackerOptions>()
                .Configure<IConfiguration>((options, configuration) => configuration.GetSection("Presence").Bind(options))
        );

        Assert.Equal((1, 4), (TrackerOf(host).Settings.Seeds.Length, TrackerOf(host).Settings.ShardCount));
    }

    [Fact]
    public async Task The_section_does_not_conflict_with_a_tracker_in_the_actor_system_of_the_application()
    {
        var host = Build(""" "ClusterName": "blue" """, services =>
            services
                .AddPresenceTracker()
                .AddAkka("mine", (akka, provider) =>
                    akka.AddHocon(AkkaHosting.WithPresenceTrackerTests.Quiet, HoconAddMode.Prepend)
                        .WithPresenceTracker(provider.GetRequiredService<IConfiguration>().GetSection("Presence"))
                )
        );

        await host.StartAsync().InTime();

        await TrackerOf(host).Ready.InTime();
        Assert.Equal("blue", TrackerOf(host).Settings.ClusterName);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task An_in_memory_node_ignores_all_network_settings()
    {
        var host = Build(
            """
            "InMemory": true, "NodeHost": "0.0.0.0", "Seeds": "127.0.0.1:1", "DiscoveryDns": "localhost:1", "DiscoveryMulticast": true,
            "Tls": { "Certificate": "/missing/node.pem", "Key": "/missing/node.key", "Authority": "/missing/ca.pem" }, "Shards": 4,
            "Token": ""
            """,
            services => services.AddPresenceTracker(options => options.DiscoveryCallback = (_, _) => throw new NotSupportedException())
        );
        await host.StartAsync().InTime();

        var tracker = TrackerOf(host);
        await tracker.Ready.InTime();
        await tracker.TrackAsync("room", "ann", Owner.Connection("c1"));

        Assert.Equal(("local:1", 4, true), (tracker.Self.Address, tracker.Settings.ShardCount, tracker.IsOnline("ann")));
        Assert.Empty(tracker.Settings.Seeds);
        Assert.Empty(Warnings);
        await host.StopAsync().InTime();
    }

    [Theory]
    [InlineData("Development", LogLevel.Information)]
    [InlineData("Production", LogLevel.Warning)]
    public async Task Only_an_unconfigured_node_moves_to_a_free_port(string environment, LogLevel level)
    {
        using var taken = TakeDefaultPort();
        var members = $$""" "NodeHost": "{{OwnLoopback}}" """;

        var section = new ConfigurationBuilder().AddInMemoryCollection([new("NodeHost", OwnLoopback)]).Build();
        var plain = Build(members, environment: environment);
        var bound = Build(members, services => services.AddPresenceTracker().Configure<PresenceTrackerOptions>(section), environment);
        var address = TrackerOf(plain).Self.Address;
        Assert.Distinct([$"{OwnLoopback}:4053", address, TrackerOf(bound).Self.Address]);
        Assert.Equal(
            level,
            Assert.Single(_log.Entries, entry => entry.Text.Contains($"listens on {address}.", StringComparison.Ordinal)).Level
        );

        var configured = Build($$"""{{members}}, "NodePort": 4053 """, environment: environment);
        await Assert.ThrowsAsync<NodeStartException>(() => configured.StartAsync());
        var seeded = Build($$"""{{members}}, "Seeds": "{{address}}" """, environment: environment);
        var failure = await Assert.ThrowsAsync<NodeStartException>(() => seeded.StartAsync());
        Assert.Contains("Set Presence:NodePort to another port", Assert.Single($"{failure}".Split('\n')), StringComparison.Ordinal);

        var errors = _log.Entries.Where(entry => entry.Level >= LogLevel.Error);
        Assert.All(errors, entry => Assert.Equal("Hosting failed to start", entry.Text));
    }

    [Fact]
    public async Task A_node_that_other_machines_may_expect_keeps_its_default_port_outside_development()
    {
        using var taken = TakeDefaultPort();
        var members = $$""" "NodeHost": "{{OwnLoopback}}", "NodePublicHost": "192.0.2.1" """;

        await Assert.ThrowsAsync<NodeStartException>(() => Build(members).StartAsync());
        Assert.NotEqual("192.0.2.1:4053", TrackerOf(Build(members, environment: Environments.Development)).Self.Address);
    }

    [Fact]
    public async Task A_node_without_a_host_and_the_standalone_server_move_to_a_free_port_too()
    {
        using var taken = TakeDefaultPort();

        await using var node = await PresenceNode.StartAsync(new() { NodeHost = OwnLoopback, LoggerFactory = new LoggerFactory([_log]) });
        await using var server = HostApplication.Build(["--urls", "http://127.0.0.1:0", "--node-host", OwnLoopback]);
        await HostApplication.StartAsync(server).InTime();

        Assert.Distinct([$"{OwnLoopback}:4053", node.Tracker.Self.Address, server.Services.GetRequiredService<Tracker>().Self.Address]);
        Assert.Contains($"listens on {node.Tracker.Self.Address}.", Assert.Single(Warnings), StringComparison.Ordinal);
        await server.StopAsync().InTime();
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        // Stopping a node before it is ready takes a second longer, so wait for it. Skip the nodes with seeds: those are unreachable, so
        // the wait would take more than that second.
        await Task.WhenAll(_trackers.Where(tracker => tracker.Settings.Seeds.IsEmpty).Select(tracker => tracker.Ready)).InTime();
        foreach (var host in _hosts)
            await ((IAsyncDisposable)host).DisposeAsync();
    }

    private static TcpListener TakeDefaultPort()
    {
        var listener = new TcpListener(IPAddress.Parse(OwnLoopback), 4053);
        listener.Start();
        return listener;
    }

    private Tracker TrackerOf(IHost host)
    {
        _trackers.Add(host.Services.GetRequiredService<Tracker>());
        return _trackers[^1];
    }

    private IHost Build(string members, Action<IServiceCollection>? add = null, string environment = "Production")
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment });
        builder.Logging.AddProvider(_log);
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Presence": { {{members}} } }""")));
        (add ?? (services => services.AddSignalR().AddPresence()))(builder.Services);
        _hosts.Add(builder.Build());
        return _hosts[^1];
    }
}
