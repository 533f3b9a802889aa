using System.Collections.Concurrent;
using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Reading;

namespace PresenceTracker.Storage;

/// <summary>
/// Merges the in-memory ban table with the store, in both directions. A register is the latest ban or unban of one key and topic. Every
/// node writes every register that it learns of, so that it is stored even if the node that wrote it cannot do so.
/// </summary>
internal sealed class BanStorage(ITrackerStore store, INodeContext node, BanView bans)
{
    private const int BatchSize = 1_000;

    // Never larger than the ban table, because a register that leaves the table is removed here too.
    private readonly ConcurrentDictionary<BanKey, BanValue> _pending = new();
    private volatile bool _hasLoaded;

    /// <summary>Whether the stored bans have been read at least once.</summary>
    public bool HasLoaded => _hasLoaded;

    public int PendingCount => _pending.Count;

    /// <summary>Queues a changed register for writing, unless the store supplied it. <c>None</c> means that the table dropped it.</summary>
    public void OnPublished(BanKey key, BanValue value, bool isFromStore)
    {
        if (value == BanValue.None)
            _pending.TryRemove(key, out _);
        else if (!isFromStore)
            _pending[key] = value;
    }

    /// <summary>Reads the stored bans, and queues those that the store lacks, for example after it was restored from a backup.</summary>
    public async Task LoadAsync()
    {
        var since = (node.Clock.GetUtcNow() - new BanOptions().KeptFor).UtcTicks;
        var read = await StoreCall.RunAsync(node.SystemClock, token => store.ReadBansAsync(since, token)).ConfigureAwait(false);
        var rows = RegistersOf(read);
        var stored = rows.ToDictionary();
        foreach (var register in bans.Registers)
        {
            if (stored.GetValueOrDefault(register.Key) == register.Value)
                _pending.TryRemove(register);
            else
                _pending.TryAdd(register.Key, register.Value);
        }

        Tell(new BanStoreInput.Read(rows));
        _hasLoaded = true;
    }

    public async Task WriteAsync()
    {
        foreach (var batch in _pending.ToArray().Chunk(BatchSize))
        {
            var rows = Array.ConvertAll(batch, register => RowOf(register.Key, register.Value));
            var merged = await StoreCall.RunAsync(node.SystemClock, token => store.MergeBansAsync(rows, token)).ConfigureAwait(false);

            // The store remembers an unban for longer than the table does.
            if (RegistersOf(merged.Except(rows)) is { IsEmpty: false } newer)
                Tell(new BanStoreInput.Read(newer));
            foreach (var register in batch)
                _pending.TryRemove(register);
        }
    }

    /// <summary>Reports that the store cannot be read, so that the node may become ready with only a peer's bans.</summary>
    public void ReportUnavailable() => Tell(new BanStoreInput.Unavailable());

    private void Tell(BanStoreInput input) => node.TellUnlessTerminated(Part.Bans, input);

    private static StoredBan RowOf(BanKey key, BanValue value) =>
        new(key.Key, key.Topic, value.Stamp, value.Until, value.Reason, value.KeepUntil, value.UnstampedUntil);

    private static ImmutableArray<KeyValuePair<BanKey, BanValue>> RegistersOf(IEnumerable<StoredBan> rows) =>
        [.. rows.Select(StoredRows.Validated).Select(RegisterOf)];

    private static KeyValuePair<BanKey, BanValue> RegisterOf(StoredBan row) =>
        new(new BanKey(row.Key, row.Topic), new BanValue(row.Stamp, row.Until, row.Reason, row.KeepUntil, row.UnstampedUntil));
}
