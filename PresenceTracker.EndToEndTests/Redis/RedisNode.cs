using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using PresenceTracker.Subscriptions;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>A node in this process that connects through Redis, with its log and metrics.</summary>
internal sealed class RedisNode : IAsyncDisposable
{
    public const string Room = "room";

    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly RecordingLoggerProvider _log = new(category: "");
    private readonly ILoggerFactory _loggers;
    private readonly PresenceNode _node;

    public RedisNode(RedisTransport transport, Action<PresenceTrackerOptions>? configure = null)
    {
        _loggers = new LoggerFactory([_log]);
        var options = new PresenceTrackerOptions
        {
            Transport = transport,
            LoggerFactory = _loggers,
            ForwardingTimeout = Timeout,
        };
        configure?.Invoke(options);
        _node = PresenceNode.Start(options);
        Metrics = new MeterProbe(Tracker.Self.Address);
    }

    public RedisNode(string connectionString, Action<PresenceTrackerOptions>? configure = null)
        : this(new RedisTransport(connectionString), configure) { }

    public Tracker Tracker => _node.Tracker;

    public MeterProbe Metrics { get; }

    public bool IsConnected => Metrics.Read("presence.redis.connected") == 1;

    public string Log => string.Join('\n', _log.Entries.Select(entry => $"{entry.Level} {entry.Text} {entry.Exception?.Message}"));

    /// <summary>Sets <c>ConnectionStrings:redis</c> in an application. Call it before <c>AddPresenceRedis</c>.</summary>
    public static void SetConnectionString(IServiceCollection services, string value) =>
        services
            .AddOptions<PresenceTrackerOptions>()
            .Configure<IConfiguration>((_, settings) => settings["ConnectionStrings:redis"] = value);

    /// <summary>Waits until each of the nodes lists exactly these keys.</summary>
    public static Task AllListAsync(IReadOnlyList<RedisNode> nodes, params string[] keys) =>
        UntilAsync(nodes, $"[{string.Join(", ", keys)}] listed", node => node.Tracker.List(Room).Keys.Order().SequenceEqual(keys.Order()));

    public static Task UntilAsync(IReadOnlyList<RedisNode> nodes, string expected, Func<RedisNode, bool> condition) =>
        Eventually.HoldsAsync(expected, Timeout, () =>
            Task.FromResult(nodes.All(condition) ? null : string.Join("\n\n", nodes.Select(node => node.Log)))
        );

    /// <summary>Reads a subscription until it has all these keys, and asserts that no key has left before.</summary>
    public async Task AssertNoLeavesUntilAsync(Subscription subscription, params string[] keys)
    {
        for (var view = subscription.Snapshot; !keys.All(view.Contains); )
        {
            // Not Diffs(), which combines a backlog and then omits a key that has left and returned.
            var diff = await subscription.ReadAllAsync().FirstAsync().AsTask().InTime();
            Assert.False(diff.KeysLeft.Any(), $"{string.Join(", ", diff.KeysLeft)} left:\n{Log}");
            view = diff.After;
        }
    }

    public Task TrackAsync(string key) => Tracker.TrackAsync(Room, key, Owner.Connection(key)).WaitAsync(Timeout);

    public Task LogsAsync(string text) => UntilAsync([this], $"'{text}' in the log", node => node.Log.Contains(text));

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        Metrics.Dispose();
        _loggers.Dispose();
    }
}
