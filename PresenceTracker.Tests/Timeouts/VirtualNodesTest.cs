namespace PresenceTracker.Tests.Timeouts;

/// <summary>
/// A base for tests of complete nodes and web servers with default settings, in memory and on <see cref="VirtualTime"/>. These tests run
/// alone, because the clock waits for the whole thread pool to be idle. <c>Suites/Default.targets</c> gives them their own process.
/// </summary>
/// <remarks>
/// A test must not block a pool thread or wait for I/O. Nodes still make random choices, so assert only bounds that hold for every choice.
/// </remarks>
[Collection(VirtualNodesCollection.Name)]
[Trait("Clock", "Virtual")]
public abstract class VirtualNodesTest : IAsyncLifetime
{
    private protected const string Room = "room:1";

    private protected static readonly Owner LongLease = Owner.Lease(TimeSpan.FromHours(1));

    private readonly ConcurrentStack<IAsyncDisposable> _resources = new();

    private protected VirtualTime Time { get; } = VirtualAkka.Time = new VirtualTime();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        using (Time)
        {
            while (_resources.TryPop(out var last))
                await Time.RunAsync(last.DisposeAsync().AsTask());
        }
    }

    private protected static TimeSpan Seconds(double seconds) => TimeSpan.FromSeconds(seconds);

    private protected T DisposeAfterTest<T>(T resource)
        where T : IAsyncDisposable
    {
        _resources.Push(resource);
        return resource;
    }

    private protected async Task<T> ResultAsync<T>(Task<T> call)
    {
        await Time.RunAsync(call);
        return await call;
    }

    private protected PresenceNode StartNode(Action<PresenceTrackerOptions> configure, string hocon = "")
    {
        var options = new PresenceTrackerOptions
        {
            NodePort = 0,
            SystemClock = Time,
            Hocon = VirtualAkka.Hocon + hocon + InMemoryTransport.Hocon,
        };
        configure(options);
        return DisposeAfterTest(PresenceNode.Start(options));
    }

    /// <summary>Starts a cluster, and lets its startup traffic end.</summary>
    private protected async Task<PresenceNode[]> StartClusterAsync(string hocon = "", int count = 3)
    {
        List<PresenceNode> nodes = [];
        while (nodes.Count < count)
        {
            nodes.Add(StartNode(options => nodes.Take(1).ToList().ForEach(seed => options.Seeds.Add(seed.Tracker.Self.Address)), hocon));
            await Time.RunAsync(nodes[^1].Tracker.Ready);

            // The timers of real nodes do not fire in step either.
            await Time.AdvanceAsync(Seconds(0.37));
        }

        await Time.UntilAsync(() => IsOneCluster(nodes));
        await Time.AdvanceAsync(Seconds(3));
        return [.. nodes];
    }

    private protected static bool IsOneCluster(IReadOnlyCollection<PresenceNode> nodes) =>
        nodes.All(node => node.Tracker.Nodes.Count(peer => peer.State == NodeState.Up) == nodes.Count);

    private protected async Task<HubApp> StartAppAsync(Action<IServiceCollection>? add = null, bool signsInByQuery = false)
    {
        var starting = HubApp.StartInMemoryAsync(map: signsInByQuery ? HubApp.SignInByQuery : null, waitsUntilReady: false, add: services =>
        {
            services.AddSingleton<TimeProvider>(Time);
            services.Configure<PresenceTrackerOptions>(options =>
                (options.SystemClock, options.Hocon) = (Time, VirtualAkka.Hocon + InMemoryTransport.Hocon)
            );
            add?.Invoke(services);
        });
        var app = DisposeAfterTest(await starting);
        await Time.RunAsync(app.Tracker.Ready);
        return app;
    }

    /// <summary>Connects a hub client that joins the room, or calls another method for it.</summary>
    private protected async Task<Screen> WatchAsync(HubApp app, Func<SignalRClient, Task>? call = null)
    {
        var client = DisposeAfterTest(await SignalRClient.ConnectAsync(app));
        await Time.RunAsync(call?.Invoke(client) ?? client.JoinAsync(Room, "watcher"));
        var screen = new Screen(client);
        await Time.AdvanceAsync(Seconds(1));
        return screen;
    }
}

[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class VirtualNodesCollection
{
    public const string Name = "virtual nodes";
}
