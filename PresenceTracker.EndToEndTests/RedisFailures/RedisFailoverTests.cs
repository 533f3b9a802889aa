using Microsoft.Extensions.Logging;
using PresenceTracker.EndToEndTests.Redis;
using PresenceTracker.SignalR.Client;
using StackExchange.Redis;
using StackExchange.Redis.Configuration;

namespace PresenceTracker.EndToEndTests.RedisFailures;

/// <summary>
/// Fails over a real Redis behind one name, under three servers with 30 clients. The first server has a password in its connection string,
/// and the others get a token from a function, as with Entra ID.
/// </summary>
public sealed class RedisFailoverTests(ITestOutputHelper output) : WebServerTest
{
    private const int UserCount = 30;
    private const string Banned = "mallory";

    // The short form only rules out the library's own check of the role, which takes up to a minute.
    private static readonly TimeSpan EqualWithin = TimeSpan.FromSeconds(LongTests.AreOn ? 10 : 25);

    private readonly RecordingLoggerProvider _log = new(category: "PresenceTracker");
    private readonly TokenProvider _tokens = new();
    private readonly ConcurrentQueue<string> _shownOffline = new();
    private readonly List<RedisName> _names = [];
    private readonly List<HubApp> _apps = [];
    private readonly List<PresenceRoom> _rooms = [];
    private ManagedRedis _redis = null!;

    private string Log => string.Join('\n', _log.Entries.Select(entry => entry.Text));

    [RedisFact]
    public Task No_user_is_shown_offline_and_no_banned_user_is_admitted_when_the_primary_becomes_a_replica() =>
        FailOverAsync(FailoverKind.ConnectionsStay, seconds: 0);

    [RedisFact]
    public Task No_user_is_shown_offline_and_no_banned_user_is_admitted_when_the_primary_goes_silent() =>
        FailOverAsync(FailoverKind.ConnectionsGoSilent, seconds: LongTests.AreOn ? 15 : 4);

    // Memorystore documents an average of 30 seconds for a repair.
    [Theory]
    [InlineData(FailoverKind.NameMovesLate, 9)]
    [InlineData(FailoverKind.DemotionIsLate, 8)]
    [InlineData(FailoverKind.NameIsCached, 9)]
    [InlineData(FailoverKind.ConnectionsClose, 30)]
    public Task No_user_is_shown_offline_and_no_banned_user_is_admitted_in_a_slow_failover(FailoverKind kind, int seconds) =>
        FailOverAsync(kind, seconds);

    [Fact]
    public async Task No_user_is_shown_offline_when_a_gateway_silently_drops_the_connections_of_one_node()
    {
        await StartAsync();

        _names[1].Silence();
        _names[1].MoveTo(_redis.Primary);

        await AssertRecoveryAsync("dropped connections");
    }

    private async Task FailOverAsync(FailoverKind kind, int seconds)
    {
        await StartAsync();

        // Only new connections notice that the first token has expired.
        await _redis.OnBothAsync(server => server.RunAsync("ACL", "SETUSER", "token", "resetpass", ">renewed"));
        _tokens.Token = "renewed";

        // Two servers start on the new primary before the others have moved there. Meeting each other must not make them ready.
        Task[] newcomers = [];
        await _redis.FailOverAsync(kind, TimeSpan.FromSeconds(seconds), promoted: () =>
            newcomers = [Task.Run(StartNewcomerAsync), Task.Run(StartNewcomerAsync)]
        );

        try
        {
            await AssertRecoveryAsync($"{kind} for {seconds} s");
        }
        finally
        {
            await Task.WhenAll(newcomers).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(newcomers);
    }

    private async Task StartAsync()
    {
        _redis = DisposeAfterTest(await ManagedRedis.StartAsync());
        await _redis.OnBothAsync(server => Task.WhenAll(server.AddUserAsync("password"), server.AddUserAsync("token")));
        while (_apps.Count < 3)
        {
            _names.Add(_redis.AddName());
            _apps.Add(DisposeAfterTest(await StartAppAsync($"{_names[^1].EndPoint}", usesToken: _apps.Count > 0)));
        }

        await Task.WhenAll(_apps.Select(app => app.Tracker.Ready)).WaitAsync(RedisNode.Timeout);
        await _apps[0].Tracker.BanAsync(Banned, TimeSpan.FromHours(1));
        while (_rooms.Count < UserCount)
        {
            var room = new PresenceRoom(DisposeAfterTest(DotnetCrowd.ConnectTo(_apps[_rooms.Count % _apps.Count].Url)), Room);
            room.Changed += changes =>
            {
                foreach (var change in changes.Where(change => change is { Kind: RoomChangeKind.Left, IsOfKey: true }))
                    _shownOffline.Enqueue(change.Who.Key);
            };
            _rooms.Add(room);
        }

        await Task.WhenAll(_rooms.Select((room, index) => room.JoinAsync($"user {index}"))).WaitAsync(RedisNode.Timeout);
        await AllListAsync(UserCount, RedisNode.Timeout);
        await Expect.UntilAsync(() => _apps.TrueForAll(app => app.Tracker.FindBan(Room, Banned) is not null), "the ban");
    }

    private Task<HubApp> StartAppAsync(string server, bool usesToken) => HubApp.StartAsync(waitsUntilReady: false, add: services =>
        {
            services.AddLogging(logging => logging.AddProvider(_log));
            RedisNode.SetConnectionString(services, usesToken ? server : $"redis://password:Hunter2@{server}");
            if (usesToken)
                services.AddPresenceRedis("redis", UseTokenAsync);
            else
                services.AddPresenceRedis("redis");
        });

    private async Task UseTokenAsync(ConfigurationOptions redis)
    {
        await Task.Yield();
        (redis.Protocol, redis.Defaults) = (RedisProtocol.Resp3, _tokens);
    }

    private async Task StartNewcomerAsync()
    {
        var app = await StartAppAsync($"{_redis.Primary.Host}:{_redis.Primary.Port}", usesToken: false);
        lock (_apps)
            DisposeAfterTest(app);

        await app.Tracker.Ready.WaitAsync(RedisNode.Timeout);
        Assert.True(app.Tracker.FindBan(Room, Banned) is not null, $"A new server is ready without the ban:\n{Log}");
        await using var client = await SignalRClient.ConnectAsync(app);
        Assert.Contains("banned", await client.GetRejectionAsync("Join", Room, Banned, null), StringComparison.OrdinalIgnoreCase);
    }

    private async Task AssertRecoveryAsync(string scenario)
    {
        // The previous primary still carries messages for a moment, so equal lists prove nothing until the nodes have left it.
        var began = Stopwatch.GetTimestamp();
        await Eventually.HoldsAsync("no node on the replica", EqualWithin, async () =>
            await _redis.Replica.RunAsync("PUBSUB", "CHANNELS", "presence:*") is { Length: > 0 } channels ? $"{channels}\n{Log}" : null
        );
        await Task.WhenAll(_apps.Select((app, index) => app.Tracker.TrackAsync(Room, $"late {index}", Owner.Connection("late"))));
        await AllListAsync(UserCount + _apps.Count, EqualWithin - Stopwatch.GetElapsedTime(began));

        Figures.Print(
            output,
            $"{scenario}, {UserCount} clients on 3 nodes: {_shownOffline.Count} leaves shown, "
                + $"lists equal {Stopwatch.GetElapsedTime(began).TotalSeconds:F1} s after the end"
        );
        Assert.True(_shownOffline.IsEmpty, $"{string.Join(", ", _shownOffline.Distinct())} left:\n{Log}");
    }

    private Task<TimeSpan> AllListAsync(int count, TimeSpan timeout) =>
        Eventually.HoldsAsync($"{count} users on every screen", timeout, () =>
            Task.FromResult(
                _rooms.TrueForAll(room => room.Count == count) ? null : $"{string.Join(", ", _rooms.Select(room => room.Count))}\n{Log}"
            )
        );

    /// <summary>Supplies the current token to each new connection, as Microsoft.Azure.StackExchangeRedis does.</summary>
    private sealed class TokenProvider : DefaultOptionsProvider
    {
        public string Token { get; set; } = "Hunter2";

        public override string User => "token";

        public override string Password => Token;
    }
}
