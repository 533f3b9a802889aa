using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.LastSeen;

/// <summary>
/// Queues the last-seen rows that a node must write to its store (a database), at most one per key (user). A row has a time, <c>At</c>, and
/// a <c>Rank</c>. The store keeps the row with the higher rank. An offline key's row is a <em>departure</em>: when it was last seen, or
/// that this was erased. An online key's row is a <em>mark</em>: it names this node, whose heartbeat in the store then gives the time. A
/// key's entry waits in <c>_pending</c>, and is in <c>_taken</c> while it is written. It is then forgotten if the key is offline, and
/// otherwise rests in <c>_marked</c> until the key changes or the mark is renewed. Once taken, its mark may be in the store
/// (<c>MayBeStored</c>), so the entry is never dropped: its departure must remove that mark.
/// </summary>
/// <param name="keysMax">Above this many pending rows, new rows are dropped, unless they are marks or may have to remove one.</param>
/// <param name="isShared">Whether all nodes use one store. Each then writes only its own users.</param>
internal sealed class LastSeenBacklog(int keysMax, bool isShared)
{
    private readonly LookupTable<string, Entry> _entries = new();
    private readonly LinkedList<Entry> _pending = new();

    // The online keys whose marks are stored, oldest first.
    private readonly LinkedList<Entry> _marked = new();
    private readonly List<Entry> _taken = [];
    private bool _writesAllKeys = true;

    /// <summary>How often a mark is rewritten. Another node may have replaced it with a leave, and crashed before reporting that.</summary>
    public TimeSpan RenewalInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The number of rows that wait for <see cref="Take"/>.</summary>
    public int Count => _pending.Count;

    /// <summary>The number of rows that were dropped because the backlog was full.</summary>
    public long DroppedCount { get; private set; }

    /// <summary>Returns the oldest pending rows. Call <see cref="Complete"/> before the next call.</summary>
    public List<LastSeenWrite> Take(int count, long now)
    {
        while (Count < count && _marked.First is { Value: var oldest } && Math.Abs(now - oldest.ListedAt) >= RenewalInterval.Ticks)
            Enqueue(oldest);

        List<LastSeenWrite> writes = new(Math.Min(count, Count));
        while (writes.Count < count && _pending.First is { Value: var entry })
        {
            Dequeue(entry);
            _taken.Add(entry);
            entry.MayBeStored = true;
            var isOnline = entry.Presences > 0;
            if (isOnline)
                entry.ListedAt = now;
            writes.Add(new LastSeenWrite(entry.Key, isOnline ? new LastSeenValue(entry.MarkRank, now) : entry.Departure, isOnline));
        }

        return writes;
    }

    /// <param name="isStored">Whether the store has the rows of the last <see cref="Take"/>. If not, they are first in line again.</param>
    public void Complete(bool isStored)
    {
        foreach (var entry in _taken.Where(entry => entry.Place is null))
        {
            if (!isStored)
                entry.Place = _pending.AddFirst(entry);
            else if (entry.Presences == 0)
                _entries.Remove(entry.Key);
            else
                entry.Place = _marked.AddLast(entry);
        }

        _taken.Clear();
    }

    internal LastSeenValue DepartureOf(string key) => _entries.TryGet(key, out var entry) ? entry.Departure : default;

    internal void AddPresence(string key, LastSeenValue known)
    {
        var entry = _entries.GetOrAddRef(key) ??= new Entry(key) { Departure = known };
        if (entry.Presences++ == 0)
            Enqueue(entry);
    }

    /// <param name="hasMoved">Whether the presence continues on another node, so that no departure was recorded.</param>
    internal void RemovePresence(string key, bool hasMoved, long now)
    {
        if (!_entries.TryGet(key, out var entry) || entry.Presences == 0 || --entry.Presences > 0)
            return;

        // This row must remove this node's mark, but lose against the mark of the other node.
        if (hasMoved)
            entry.Departure = entry.Departure with { At = now };
        Enqueue(entry);
    }

    /// <summary>Queues a key's new departure. If the key is still online here, its mark is written again, so that the mark wins.</summary>
    internal void OnChanged(string key, LastSeenValue departure, bool isFromStore)
    {
        if (!_entries.TryGet(key, out var entry))
        {
            // With a shared store, other nodes' users are skipped. But every node writes an erasure, in case the node that made it cannot.
            if (isFromStore || !(_writesAllKeys || departure.IsErased))
                return;

            _entries[key] = entry = new Entry(key);
        }

        entry.Departure = LastSeenValue.Max(entry.Departure, departure);
        Enqueue(entry);
    }

    /// <summary>Cancels a pending row that the store turns out to have.</summary>
    internal void OnLoaded(string key, LastSeenValue departure)
    {
        if (_entries.TryGet(key, out var entry) && entry.CanBeDropped && entry.Departure == departure)
            Drop(entry);
    }

    /// <summary>A new node has received its peers' last-seen times. Until now it wrote all keys, as they may have had no store.</summary>
    internal void OnTransferEnded() => _writesAllKeys = !isShared;

    private void Enqueue(Entry entry)
    {
        if (entry.Place?.List == _marked)
            Dequeue(entry);
        entry.Place ??= _pending.AddLast(entry);
        if (Count > keysMax && entry.CanBeDropped)
        {
            Drop(entry);
            DroppedCount++;
        }
    }

    private static void Dequeue(Entry entry)
    {
        entry.Place!.List!.Remove(entry.Place);
        entry.Place = null;
    }

    private void Drop(Entry entry)
    {
        Dequeue(entry);
        _entries.Remove(entry.Key);
    }

    private sealed class Entry(string key)
    {
        public string Key { get; } = key;

        /// <summary>The number of the key's visible presences on this node.</summary>
        public int Presences { get; set; }

        /// <summary>When the key was last marked.</summary>
        public long ListedAt { get; set; }

        public LastSeenValue Departure { get; set; }

        public bool MayBeStored { get; set; }

        /// <summary>Its place among the pending or the marked entries; null while it is being written.</summary>
        public LinkedListNode<Entry>? Place { get; set; }

        /// <summary>The time of the mark, raised if necessary so that it outranks the departure despite clock skew.</summary>
        public long MarkRank => Math.Clamp(Departure.Rank + 1, ListedAt, UtcTicks.Max);

        public bool CanBeDropped => Presences == 0 && !MayBeStored;
    }
}

/// <summary>A row for the store.</summary>
/// <param name="IsOnline">Whether to mark the row with this node.</param>
internal readonly record struct LastSeenWrite(string Key, LastSeenValue Value, bool IsOnline);
