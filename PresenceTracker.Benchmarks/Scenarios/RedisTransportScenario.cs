using System.Globalization;
using PresenceTracker.Benchmarks.Hubs;
using StackExchange.Redis;
using static PresenceTracker.Benchmarks.Hubs.AlternatingLoad;

namespace PresenceTracker.Benchmarks.Scenarios;

/// <summary>Compares nodes that connect through Redis with nodes that connect directly, and with presence that is kept in Redis.</summary>
internal sealed class RedisTransportScenario : Scenario
{
    private const int JitWarmUpIntervals = 5;
    private const string Direct = "direct links";
    private const int SyncedPresences = 1_000_000;
    private const int SyncedTopics = 10_000;
    private const int OutageUsers = 1_000;

    private static readonly HubWorkload QuietRooms = new("quiet rooms", Users: 2_000, RoomSize: 10, ChangesPerSecond: 500);
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(20);

    public override string Name => "hub-redis";

    public override string Title => "Nodes connected through Redis";

    public override string Method =>
        $"""
            Two workloads run on two servers with `RedisTransport`, on two with direct links, and on SignalR with presence in Redis. They are
            `cursors` as metas, and quiet rooms: {QuietRooms.Users:n0} clients in rooms of {QuietRooms.RoomSize}, with
            {QuietRooms.ChangesPerSecond} updates per second in total. CPU time includes redis-server, which has its default limits.

            For the synchronization, a new process joins a node with {SyncedPresences:n0} presences, and the time includes its start. For
            the outage, Redis is killed under two nodes with {OutageUsers:n0} users each, and restarted after {Outage.TotalSeconds} s.
            """;

    public override async Task<IReadOnlyList<ScenarioLine>> RunAsync(Action<string> progress) =>
        await MeasureRoomsAsync(progress) is { } rooms
            ? [.. rooms, .. await MeasureSyncAsync(progress), await MeasureOutageAsync(progress)]
            : [];

    /// <returns>Null if <c>redis-server</c> is not on the PATH.</returns>
    private static async Task<ScenarioLine[]?> MeasureRoomsAsync(Action<string> progress)
    {
        await using var ours = await HubServers.StartTrackerOnRedisAsync();
        await using var redis = await HubServers.StartRedisAsync();
        if (ours is null || redis is null)
            return null;

        await using var direct = await HubServers.StartTrackerAsync(withOnlineList: false);
        var cursors = await CompareAsync(CursorsScenario.Cursors, JitWarmUpIntervals);
        var quiet = await CompareAsync(QuietRooms, WarmUpIntervals);
        return [quiet with { Targets = [Target.AtMost($"of {Direct}", quiet.Ours / quiet.Peers[0].Value, 1.15)] }, cursors];

        async Task<ScenarioLine> CompareAsync(HubWorkload workload, int warmUpIntervals)
        {
            progress(workload.Name);
            await using var ourClients = new HubClientsProcess(workload, ours);
            await using var directClients = new HubClientsProcess(workload, direct);
            await using var redisClients = new HubClientsProcess(workload, redis);
            HubClientsProcess[] systems = [ourClients, directClients, redisClients];
            await WarmUpAsync(systems, warmUpIntervals);
            var cpu = Array.ConvertAll(await MeasureAsync(systems), result => result.MicrosecondsPerDelivery);
            return new($"{workload.Name}, CPU time per delivered change", " µs", cpu[0], [new(Direct, cpu[1]), new("Redis", cpu[2])], []);
        }
    }

    private static async Task<ScenarioLine[]> MeasureSyncAsync(Action<string> progress)
    {
        progress("synchronization");
        using var redis = new Server(Ports.Free());
        var (direct, _) = await JoinAsync(null);
        var (ours, closed) = await JoinAsync(redis);
        return
        [
            new("a new node, until all are listed", " s", ours, [new(Direct, direct)], [Target.AtMost($"of {Direct}", ours / direct, 2)]),
            new("a new node, closed connections to Redis", "", closed, [], [Target.AtMost("connections", closed, 0)]),
        ];

        static async Task<(double Seconds, long Closed)> JoinAsync(Server? redis)
        {
            await using var admin = redis is null ? null : await redis.ConnectAsync();
            var closedBefore = await CountClosedConnectionsAsync(admin);
            await using var source = await NodeProcess.StartAsync(redis?.Url);

            // Each node closes the sockets with which it has tested the server at startup.
            var probes = await CountClosedConnectionsAsync(admin) - closedBefore;
            await source.PreloadAsync(SyncedPresences, SyncedTopics);
            var clock = Stopwatch.StartNew();
            await using var joining = await NodeProcess.StartAsync(redis?.Url ?? source.Address);
            await joining.WaitForCountAsync(SyncedPresences);
            return (clock.Elapsed.TotalSeconds, await CountClosedConnectionsAsync(admin) - closedBefore - (2 * probes));
        }
    }

    private static async Task<long> CountClosedConnectionsAsync(ConnectionMultiplexer? admin)
    {
        if (admin is null)
            return 0;

        var info = (await admin.GetServers()[0].InfoAsync()).SelectMany(section => section).ToDictionary();
        return Read("total_connections_received") - Read("connected_clients");

        long Read(string name) => long.Parse(info[name], CultureInfo.InvariantCulture);
    }

    private static async Task<ScenarioLine> MeasureOutageAsync(Action<string> progress)
    {
        progress("outage");
        using var redis = new Server(Ports.Free());
        await using var first = await TrackerStore.StartAsync(redis.Url);
        await using var second = await TrackerStore.StartAsync(redis.Url);
        await first.TrackManyAsync(Presences.Make(OutageUsers, topics: 1));
        await second.TrackManyAsync(Presences.Make(OutageUsers, topics: 1, first: OutageUsers));
        await first.WaitForCountAsync(2 * OutageUsers);
        await using var room = await first.Tracker.SubscribeAsync(Presences.TopicOf(0));

        redis.Dispose();
        await Task.Delay(Outage);
        using var restarted = new Server(redis.Port);
        var marker = Presences.Make(1, topics: 1, first: 2 * OutageUsers)[0];
        await second.TrackAsync(marker);
        var left = await room.ReadAllAsync()
            .TakeWhile(diff => !diff.After.Contains(marker.Key))
            .SelectMany(diff => diff.KeysLeft)
            .CountAsync();
        return new("users shown offline during the outage", "", left, [], [Target.AtMost("users", left, 0)]);
    }

    private sealed class Server(int port) : IDisposable
    {
        private readonly Process _process = RedisStore.StartServer(port)!;

        public int Port => port;

        public string Url => $"redis://127.0.0.1:{port}";

        public Task<ConnectionMultiplexer> ConnectAsync() => ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{port},allowAdmin=true");

        public void Dispose() => _process.Kill();
    }
}
