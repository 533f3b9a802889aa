using Akka.Event;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Subscriptions;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace PresenceTracker.Tests.Library.Api;

public sealed class HostingTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_node_starts_with_its_host_and_its_presences_leave_before_anything_else_stops()
    {
        await using var observer = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        await using var subscription = await observer.Tracker.SubscribeAsync(Room);
        var drain = new Drain(subscription);
        using var host = NodeHost.Build(
            options => options.Seeds.Add(observer.Tracker.Self.Address),
            services => services.AddHostedService(_ => drain)
        );

        await host.StartAsync();
        var tracker = host.Services.GetRequiredService<Tracker>();
        Assert.Same(tracker, host.Services.GetRequiredService<PresenceNode>().Tracker);
        await tracker.Ready.InTime();
        await tracker.TrackAsync(Room, "alice", Owner.Connection("c1"));
        Assert.Equal(PresenceEventKind.Joined, (await subscription.NextEventAsync()).Kind);
        await host.StopAsync().InTime();

        Assert.Equal(LeaveReason.NodeLeft, drain.ReasonSeenWhileStopping);
        Assert.True(tracker.Stopped.IsCompletedSuccessfully);
        await Expect.UntilAsync(() => observer.Tracker.Nodes.Count == 1, "the node to be removed");
    }

    /// <summary>The node can leave before the host cancels the reader, as when Akka.Hosting stops first.</summary>
    [Fact]
    public async Task A_reading_service_is_cancelled_instead_of_failing_during_host_shutdown()
    {
        using var host = NodeHost.Build(
            _ => { },
            services =>
                services
                    .AddSingleton<TimeProvider>(new FakeTimeProvider())
                    .AddSingleton<Reader>()
                    .AddHostedService(provider => provider.GetRequiredService<Reader>())
                    .AddHostedService<TrackerStopper>()
        );
        await host.StartAsync().InTime();
        var reader = host.Services.GetRequiredService<Reader>();
        await reader.Began.InTime();

        await host.StopAsync().InTime();

        Assert.True(reader.ExecuteTask!.IsCanceled, $"{reader.ExecuteTask.Exception}");
    }

    [Fact]
    public async Task A_host_whose_node_cannot_start_does_not_start()
    {
        using var host = NodeHost.Build(options => options.Seeds.Add("nowhere"));

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Equal("presence.seeds", Assert.Single(rejected.Faults).Key);
    }

    [Fact]
    public async Task The_host_logs_when_the_node_starts_becomes_ready_and_leaves()
    {
        await using var seed = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, ClusterName = "blue" });
        var log = new RecordingLoggerProvider();
        using var host = BuildHostInBlueCluster(seed, log);

        await host.StartAsync();
        var tracker = host.Services.GetRequiredService<Tracker>();
        await tracker.Ready.InTime();
        var address = tracker.Self.Address;
        Assert.Equal(
            (
                LogLevel.Information,
                $"The presence tracker is starting at {address} in cluster blue with seeds [{seed.Tracker.Self.Address}]."
            ),
            await log.NextAsync()
        );
        Assert.Equal((LogLevel.Information, $"The presence tracker at {address} is ready, with 1 other nodes"), await log.NextAsync());
        await host.StopAsync().InTime();

        Assert.Equal((LogLevel.Information, $"The presence tracker at {address} has left its cluster"), await log.NextAsync());
    }

    [Fact]
    public async Task A_failed_node_stops_its_host_and_logs_the_reason()
    {
        await using var seed = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        var log = new RecordingLoggerProvider();
        using var host = BuildHostInBlueCluster(seed, log);

        await host.StartAsync();

        Assert.Equal(LogLevel.Information, (await log.NextAsync()).Level);
        var reason = await host.Services.GetRequiredService<Tracker>().Stopped.InTime();
        Assert.Contains(
            "cluster name is presence in the cluster, but blue on this node (option: presence.cluster-name)",
            reason,
            StringComparison.Ordinal
        );
        var (level, text) = await log.NextAsync();
        Assert.Equal(LogLevel.Error, level);
        Assert.EndsWith($" has stopped: {reason}", text, StringComparison.Ordinal);
        await host.WaitForShutdownAsync().InTime();
        Assert.True(host.Services.GetRequiredService<Tracker>().HasFailed);
        Assert.Equal(1, Environment.ExitCode);
        Environment.ExitCode = 0;
    }

    /// <summary>
    /// Akka.Remote terminates the actor system when an outbound TLS handshake fails. With <c>presence.tls</c>, the node avoids that by
    /// trying a handshake first. With Akka.Remote's own TLS settings, as here, it does not.
    /// </summary>
    [Fact]
    public async Task The_host_stops_if_a_failed_TLS_handshake_terminates_the_actor_system()
    {
        using var authority = new TestAuthority();
        await using var seed = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        using var host = NodeHost.Build(options =>
        {
            options.Hocon =
                $"akka.remote.dot-netty.tcp {{ enable-ssl = on, ssl.certificate.path = \"{authority.Pkcs12Folder()}/node.pfx\" }}";
            options.Seeds.Add(seed.Tracker.Self.Address);
        });
        await host.StartAsync();
        var tracker = host.Services.GetRequiredService<Tracker>();

        Assert.StartsWith("TLS handshake failed on outbound connection", await tracker.Stopped.InTime(), StringComparison.Ordinal);
        await host.WaitForShutdownAsync().InTime();

        Assert.True(tracker.HasFailed);
        Assert.Equal(1, Environment.ExitCode);
        Environment.ExitCode = 0;
    }

    [Fact]
    public async Task Actor_logs_reach_the_logging_of_the_host()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.Actors");
        using var host = NodeHost.Build(_ => { }, services => services.AddSingleton<ILoggerProvider>(log));

        await host.StartAsync();

        var (level, text) = await log.NextAsync();
        Assert.Equal(LogLevel.Information, level);
        Assert.Contains("joined and synced", text, StringComparison.Ordinal);
        await host.StopAsync().InTime();
    }

    // Log filters for the category Akka.Remote must cover these events too.
    [Fact]
    public async Task Remoting_events_with_a_string_source_use_the_Akka_Remote_category()
    {
        var log = new RecordingLoggerProvider("Akka.Remote");
        using var host = NodeHost.Build(_ => { }, services => services.AddSingleton<ILoggerProvider>(log));
        await host.StartAsync();

        Logging.GetLogger(host.Services.GetRequiredService<PresenceNode>().System, "remoting").Error("terminated abruptly");

        await Eventually.HoldsAsync("the error to be logged", Expect.WaitTimeout, async () =>
            await log.NextAsync() is (LogLevel.Error, var text) && text.EndsWith("terminated abruptly", StringComparison.Ordinal)
                ? null
                : "something else"
        );
        await host.StopAsync().InTime();
    }

    /// <summary>A frozen node would cause this error every two seconds.</summary>
    [Fact]
    public async Task Handshake_timeouts_are_not_logged_as_errors()
    {
        var log = new RecordingLoggerProvider("Akka.Remote");
        using var host = NodeHost.Build(_ => { }, services => services.AddSingleton<ILoggerProvider>(log));
        await host.StartAsync();
        var events = host.Services.GetRequiredService<PresenceNode>().System.EventStream;
        var logClass = typeof(Akka.Remote.RemoteSettings).Assembly.GetType("Akka.Remote.Transport.ProtocolStateActor", throwOnError: true)!;

        events.Publish(
            new Error(
                null,
                "akkaProtocol",
                logClass,
                "No response from remote for outbound association. Handshake timed out after [2000] ms"
            )
        );
        events.Publish(new Error(null, "akkaProtocol", logClass, "the end"));

        await Eventually.HoldsAsync("the end", Expect.WaitTimeout, async () =>
            (await log.NextAsync()).Text.EndsWith("the end", StringComparison.Ordinal) ? null : "something else"
        );
        Assert.DoesNotContain(log.Entries, entry => entry.Text.Contains("No response", StringComparison.Ordinal));
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task An_unreachable_seed_node_of_an_Akka_Cluster_is_logged_with_the_cause()
    {
        var log = new RecordingLoggerProvider("Akka.Remote");
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(log));
        var seed = $"akka.tcp://presence@127.0.0.1:{FreePorts.Take()}";

        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = 0,
                LoggerFactory = loggers,
                Hocon = $$"""akka { actor.provider = cluster, cluster.seed-nodes = ["{{seed}}"] }""",
            }
        );

        await Eventually.HoldsAsync("the warning", Expect.WaitTimeout, async () =>
            await log.NextAsync() is (LogLevel.Warning, var text)
            && text.Contains($"unreachable remote address [{seed}]", StringComparison.Ordinal)
                ? null
                : "something else"
        );
    }

    [Fact]
    public async Task The_fallback_console_logger_of_Akka_is_disabled_in_a_host()
    {
        using var host = NodeHost.Build(_ => { });
        await host.StartAsync();

        Assert.IsNotType<Akka.Event.StandardOutLogger>(host.Services.GetRequiredService<PresenceNode>().System.Settings.StdoutLogger);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_container_that_is_disposed_stops_its_node()
    {
        var provider = new ServiceCollection().AddPresenceTracker(options => options.NodePort = 0).BuildServiceProvider();
        var tracker = provider.GetRequiredService<Tracker>();
        await tracker.Ready.InTime();

        await provider.DisposeAsync().AsTask().InTime();

        Assert.True(tracker.Stopped.IsCompletedSuccessfully);
    }

    private static IHost BuildHostInBlueCluster(PresenceNode seed, RecordingLoggerProvider log) =>
        NodeHost.Build(
            options =>
            {
                options.ClusterName = "blue";
                options.Seeds.Add(seed.Tracker.Self.Address);
            },
            services => services.AddSingleton<ILoggerProvider>(log)
        );

    private sealed class Reader(Tracker tracker) : BackgroundService
    {
        private readonly TaskCompletionSource _began = new();

        public Task Began => _began.Task;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await using var room = await tracker.SubscribeAsync(Room, stoppingToken);
            await using var messages = await tracker.SubscribeMessagesAsync(Room, stoppingToken);
            await using var channel = await tracker.OpenChannelAsync(Room, stoppingToken);
            var reading = Task.WhenAll(
                ReadAsync(room.Diffs(stoppingToken)),
                ReadAsync(messages.Messages(stoppingToken)),
                ReadAsync(channel.Messages(stoppingToken))
            );
            _began.SetResult();
            await reading;
        }

        private static async Task ReadAsync<T>(IAsyncEnumerable<T> items)
        {
            await foreach (var _ in items) { }
        }
    }

    /// <summary>Stops the tracker before the services that were registered earlier.</summary>
    private sealed class TrackerStopper(Tracker tracker) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => tracker.LeaveAsync(cancellationToken);
    }

    /// <summary>Simulates a server that drains its connections. It is registered last, so it is stopped first.</summary>
    private sealed class Drain(Subscription subscription) : IHostedService
    {
        public LeaveReason? ReasonSeenWhileStopping { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken) =>
            ReasonSeenWhileStopping = (await subscription.NextEventAsync()).Reason;
    }
}
