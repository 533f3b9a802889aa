using Akka.Actor.Dsl;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static PresenceTracker.Tests.AkkaHosting.WithPresenceTrackerTests;

namespace PresenceTracker.Tests.AkkaHosting;

/// <summary>An application with an actor system has exactly one tracker, in any order of registration.</summary>
public sealed class OneTrackerTests
{
    private static readonly Action<AkkaConfigurationBuilder> WithIntegration = akka => akka.WithPresenceTracker();

    private const string Warnings =
        "akka.loglevel = WARNING, akka.stdout-loglevel = OFF, akka.loggers = [\"PresenceTracker.Tests.Library.Api.SilentLogger, "
        + "PresenceTracker.Tests\"]";

    // Starts the tracker without our Akka.Hosting integration.
    private static readonly Action<AkkaConfigurationBuilder> WithManualStart = akka =>
        akka.WithActors((system, _) => PresenceTrackerExtension.For(system));

    private static readonly Action<IServiceCollection> Hub = services => services.AddSignalR().AddPresence();

    private static readonly Action<IServiceCollection> Node = services => services.AddPresenceTracker();

    public static TheoryData<Action<AkkaConfigurationBuilder>, Action<IServiceCollection>?, Action<IServiceCollection>?> Orders =>
        new()
        {
            { WithIntegration, Hub, null },
            { WithIntegration, null, Hub },
            { WithIntegration, Node, Hub },
            { WithIntegration, Hub, Node },
            { WithManualStart, null, Hub },
            { WithManualStart, null, Node },
        };

    [Theory]
    [MemberData(nameof(Orders))]
    public async Task Hubs_services_and_actors_share_one_tracker(
        Action<AkkaConfigurationBuilder> akka,
        Action<IServiceCollection>? before,
        Action<IServiceCollection>? after
    )
    {
        using var host = BuildHost(akka, before, after);
        await host.StartAsync().InTime();

        var system = host.Services.GetRequiredService<ActorSystem>();
        var tracker = host.Services.GetRequiredService<Tracker>();
        Assert.Same(PresenceTrackerExtension.For(system).Tracker, tracker);
        await host.StopAsync().InTime();
        Assert.True(tracker.Stopped.IsCompletedSuccessfully);
        Assert.True(system.WhenTerminated.IsCompleted);
    }

    [Fact]
    public async Task Startup_fails_with_advice_if_two_trackers_would_start()
    {
        // This service resolves the tracker before the actor system has started.
        using var host = BuildHost(
            WithManualStart,
            services => services.AddHostedService<EarlyTrackerUser>(),
            services => services.AddPresenceTracker(options => options.NodePort = 0)
        );

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Contains(".WithPresenceTracker() in AddAkka(...)", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Node_options_are_rejected_without_their_values_if_the_tracker_runs_in_the_actor_system()
    {
        using var host = BuildHost(WithIntegration, after: services => services.AddPresenceTracker(options =>
            {
                options.NodePort = 5000;
                options.Token = "sixteen bytes and more";
                options.Seeds.Add("10.0.0.4:4053");
            }));

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Equal(
            ["PresenceTrackerOptions.NodePort", "PresenceTrackerOptions.Seeds", "PresenceTrackerOptions.Token"],
            rejected.Faults.Select(fault => fault.Key).Order(StringComparer.Ordinal)
        );
        Assert.DoesNotContain("sixteen", rejected.Message, StringComparison.Ordinal);
        Assert.Contains(".WithPresenceTracker(options => ...)", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Redis_is_rejected_with_the_cause_if_the_tracker_runs_in_the_actor_system()
    {
        using var host = BuildHost(WithIntegration, after: services => services.AddPresenceTracker(options =>
            {
                options.Transport = new RedisTransport("redis://:Hunter2@127.0.0.1:1");
                options.Token = "sixteen bytes and more";
            }));

        var rejected = await Assert.ThrowsAsync<PresenceConfigurationException>(() => host.StartAsync());

        Assert.Equal("PresenceTrackerOptions.Transport", Assert.Single(rejected.Faults).Key);
        Assert.Contains("can use Redis only in an actor system of its own", rejected.Message, StringComparison.Ordinal);
        Assert.Contains("Remove .WithPresenceTracker()", rejected.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("Hunter2", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_separate_node_starts_if_the_actor_system_has_no_tracker()
    {
        using var host = BuildHost(_ => { }, after: services => services.AddPresenceTracker(options => options.NodePort = 0));
        await host.StartAsync().InTime();

        var node = host.Services.GetRequiredService<PresenceNode>();
        Assert.NotSame(host.Services.GetRequiredService<ActorSystem>(), node.System);
        Assert.Same(node.Tracker, host.Services.GetRequiredService<Tracker>());
        await host.StopAsync().InTime();
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Resolving_the_tracker_in_AddAkka_fails_instead_of_hanging(bool isAkkaFirst, bool asksForTrackerFirst)
    {
        using var host = BuildHostWithAkkaCallback(isAkkaFirst, (_, services) => services.GetRequiredService<Tracker>());

        var rejected = await Assert.ThrowsAsync<InvalidOperationException>(() =>
            asksForTrackerFirst
                ? Task.Run(() => host.Services.GetRequiredService<Tracker>()).InTime()
                : Task.Run(() => host.StartAsync()).InTime()
        );

        Assert.Contains("circular dependency", rejected.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AddAkka_can_resolve_a_hub_context_and_WithActors_the_tracker(bool hasIntegration)
    {
        Tracker? known = null;
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSignalR().AddPresence();
        if (!hasIntegration)
            builder.Services.AddPresenceTracker(options => options.NodePort = 0);
        builder.Services.AddAkka("mine", (akka, services) =>
        {
            services.GetRequiredService<IHubContext<PresenceTracker.SignalR.Hubs.PresenceHub>>();
            akka.AddHocon(Quiet, HoconAddMode.Prepend).WithActors((_, _) => known = services.GetRequiredService<Tracker>());
            if (hasIntegration)
                akka.WithPresenceTracker();
        });
        using var host = builder.Build();

        await host.StartAsync().InTime();

        Assert.Same(host.Services.GetRequiredService<Tracker>(), known);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task An_unregistered_actor_system_with_a_tracker_causes_a_warning_until_it_is_registered()
    {
        using var system = ActorSystem.Create("mine", Quiet + "\npresence.cluster-name = unregistered");
        var tracker = PresenceTrackerExtension.For(system).Tracker;

        // This is not an error, because a test with its own actor system and a host looks the same.
        var log = new RecordingLoggerProvider(typeof(PresenceTrackerExtension).FullName!);
        using var separateHost = BuildPlainHost("unregistered", services => services.AddSingleton<ILoggerProvider>(log));
        await separateHost.StartAsync().InTime();
        var (level, text) = await log.NextAsync();
        Assert.Equal(LogLevel.Warning, level);
        Assert.Contains("call services.AddSingleton(system)", text, StringComparison.Ordinal);
        await separateHost.StopAsync().InTime();

        using var host = BuildPlainHost(cluster: null, services => services.AddSingleton(system));
        await host.StartAsync().InTime();
        Assert.Same(tracker, host.Services.GetRequiredService<Tracker>());
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_second_tracker_that_a_service_starts_with_the_host_causes_a_warning()
    {
        var warned = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var host = BuildPlainHost("late", services => services.AddHostedService(_ => new AkkaService(system =>
            {
                var listener = system.ActorOf(dsl => dsl.Receive<Akka.Event.Warning>((log, _) => warned.TrySetResult($"{log.Message}")));
                system.EventStream.Subscribe(listener, typeof(Akka.Event.Warning));
                PresenceTrackerExtension.For(system);
            })));

        await host.StartAsync().InTime();

        Assert.Contains("call services.AddSingleton(system)", await warned.Task.InTime(), StringComparison.Ordinal);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_second_tracker_that_a_BackgroundService_starts_causes_a_warning()
    {
        var warned = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var background = new BackgroundAkkaService(() =>
        {
            var system = ActorSystem.Create("mine", $"{Warnings}, presence.cluster-name = background");
            system.EventStream.Subscribe(
                system.ActorOf(dsl => dsl.Receive<Akka.Event.Warning>((warning, _) => warned.TrySetResult($"{warning.Message}"))),
                typeof(Akka.Event.Warning)
            );
            PresenceTrackerExtension.For(system);
            return system;
        });
        using var host = BuildPlainHost("background", services =>
            services.AddHostedService(_ => background).AddHostedService(_ => new StartupDelay(background.Started))
        );

        await host.StartAsync().InTime();

        Assert.Contains("call services.AddSingleton(system)", await warned.Task.InTime(), StringComparison.Ordinal);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task A_host_and_an_unrelated_actor_system_have_separate_trackers()
    {
        using var host = BuildPlainHost("several");
        var tracker = host.Services.GetRequiredService<Tracker>();

        using var early = ActorSystem.Create("mine", Quiet + "\npresence.cluster-name = several");
        Assert.NotSame(tracker, PresenceTrackerExtension.For(early).Tracker);
        await host.StartAsync().InTime();
        using var late = ActorSystem.Create("mine", Quiet + "\npresence.cluster-name = several");
        Assert.NotSame(tracker, PresenceTrackerExtension.For(late).Tracker);
        await host.StopAsync().InTime();
    }

    [Fact]
    public async Task An_application_can_register_its_own_tracker_while_another_cluster_runs_in_the_process()
    {
        using var system = ActorSystem.Create("mine", Quiet + "\npresence.cluster-name = own");
        var tracker = PresenceTrackerExtension.For(system).Tracker;
        using var host = BuildPlainHost("own", services => services.AddSingleton(tracker));
        using var other = BuildPlainHost("another");

        await Task.WhenAll(host.StartAsync(), other.StartAsync()).InTime();

        Assert.Same(tracker, host.Services.GetRequiredService<Tracker>());
        Assert.NotSame(tracker, other.Services.GetRequiredService<Tracker>());
        await Task.WhenAll(host.StopAsync(), other.StopAsync()).InTime();
    }

    /// <summary>This is only a warning, because a test run starts several applications in one process.</summary>
    [Fact]
    public async Task A_second_tracker_started_after_the_host_causes_a_warning()
    {
        using var host = BuildPlainHost("beside");
        await host.StartAsync().InTime();
        using var system = ActorSystem.Create("mine", $"{Warnings}, presence.cluster-name = beside");
        var warned = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.EventStream.Subscribe(
            system.ActorOf(dsl => dsl.Receive<Akka.Event.Warning>((warning, _) => warned.TrySetResult($"{warning.Message}"))),
            typeof(Akka.Event.Warning)
        );

        system.ActorOf(dsl => dsl.OnPreStart = actor => PresenceTrackerExtension.For(actor.System));

        Assert.Contains("call services.AddSingleton(system)", await warned.Task.InTime(), StringComparison.Ordinal);
        await host.StopAsync().InTime();
    }

    private static IHost BuildPlainHost(string? cluster, Action<IServiceCollection>? addServices = null)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSignalR().AddPresence();
        if (cluster is not null)
            builder.Services.AddPresenceTracker(options => (options.NodePort, options.ClusterName) = (0, cluster));
        addServices?.Invoke(builder.Services);
        return builder.Build();
    }

    private static IHost BuildHostWithAkkaCallback(bool isAkkaFirst, Action<AkkaConfigurationBuilder, IServiceProvider> configure)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        if (isAkkaFirst)
            AddAkka();
        builder.Services.AddPresenceTracker(options => options.NodePort = 0);
        if (!isAkkaFirst)
            AddAkka();
        return builder.Build();

        void AddAkka() =>
            builder.Services.AddAkka("mine", (akka, services) => configure(akka.AddHocon(Quiet, HoconAddMode.Prepend), services));
    }

    // The pattern that Akka.NET's documentation recommended before Akka.Hosting.
    private sealed class AkkaService(Action<ActorSystem> onStarted) : IHostedService, IDisposable
    {
        private ActorSystem? _system;

        public Task StartAsync(CancellationToken cancellationToken)
        {
            _system = ActorSystem.Create("mine", $"{Warnings}, presence.cluster-name = late");
            onStarted(_system);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose() => _system?.Dispose();
    }

    private sealed class BackgroundAkkaService(Func<ActorSystem> start) : BackgroundService
    {
        private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Started => _started.Task;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await Task.Yield();
            try
            {
                using var system = start();
                _started.SetResult();
                await new TaskCompletionSource().Task.WaitAsync(stoppingToken);
            }
            catch (InvalidOperationException rejected)
            {
                _started.SetException(rejected);
            }
        }
    }

    /// <summary>Delays the host's startup until the task completes.</summary>
    private sealed class StartupDelay(Task task) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => task;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class EarlyTrackerUser(Tracker tracker) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => tracker.Ready;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
