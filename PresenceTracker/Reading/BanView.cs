using System.Collections.Concurrent;
using System.Threading.Channels;
using PresenceTracker.Actors;
using PresenceTracker.Protocol.Bans;

namespace PresenceTracker.Reading;

/// <summary>The ban table as readers see it. Only <see cref="BansActor"/> writes it, and any thread may read it without a lock.</summary>
internal sealed class BanView
{
    private readonly ConcurrentDictionary<BanKey, BanValue> _values = new();

    // _queued keeps a key from being queued twice, so the queue is never longer than the table.
    private readonly Channel<BanKey> _changes = Channel.CreateUnbounded<BanKey>(new UnboundedChannelOptions { SingleReader = true });
    private readonly ConcurrentDictionary<BanKey, bool> _queued = new();

    /// <summary>The estimated memory of the table.</summary>
    public long Bytes
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Completes when a starting node has the bans of its store and its peers.</summary>
    public TaskCompletionSource Loaded { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes after <see cref="Loaded"/>, when no banned user is listed or subscribed on this node.</summary>
    public TaskCompletionSource Enforced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>All rows, including unbans and expired bans. Filter them with <see cref="InForce"/>.</summary>
    public IEnumerable<KeyValuePair<BanKey, BanValue>> Registers => _values;

    public BanValue this[BanKey key] => _values.GetValueOrDefault(key, BanValue.None);

    /// <returns>Null if the value records an unban, or the ban has expired.</returns>
    public static PresenceBan? InForce(BanKey key, BanValue value, TimeProvider clock) =>
        value.Until > 0 && value.Until > clock.GetUtcNow().UtcTicks
            ? new PresenceBan(new DateTimeOffset(value.Until, TimeSpan.Zero), value.Reason, key.Topic)
            : null;

    public void Publish(BanKey key, BanValue value)
    {
        var before = this[key];
        if (value == BanValue.None)
            _values.TryRemove(key, out _);
        else
            _values[key] = value;

        var isChanged = value.Until != before.Until || value.Reason != before.Reason;
        if (value.Until > 0 && isChanged && _queued.TryAdd(key, true))
            _changes.Writer.TryWrite(key);
    }

    /// <summary>Returns the key of each ban that begins or changes, until <see cref="Stop"/> is called.</summary>
    public async IAsyncEnumerable<BanKey> Changes()
    {
        await foreach (var key in _changes.Reader.ReadAllAsync().ConfigureAwait(false))
        {
            _queued.TryRemove(key, out _);
            yield return key;
        }
    }

    public void Stop() => _changes.Writer.TryComplete();
}
