using System.Numerics;
using System.Runtime.CompilerServices;

namespace PresenceTracker.Reading;

/// <summary>
/// An index from each key to its topics. One thread writes; any thread can read without a lock. Most keys are in one topic, and their
/// entry just references one of their presences. A <c>ConcurrentDictionary</c> would allocate an object for each key.
/// </summary>
internal sealed class TopicsByKey
{
    private Table _table = new(count: 0);
    private int _count;

    /// <summary>Returns the hash that the read methods take, so that a caller that searches several shards computes it only once.</summary>
    public static int HashOf(string key) => StringComparer.Ordinal.GetHashCode(key);

    /// <summary>Returns the key's topics in ordinal order.</summary>
    public IReadOnlyList<string> TopicsOf(string key, int hash) =>
        Volatile.Read(ref _table).Find(key, hash, out _) switch
        {
            Presence presence => [presence.Topic],
            KeyTopics several => several.Topics,
            _ => [],
        };

    public bool Contains(string key, int hash) => Volatile.Read(ref _table).Find(key, hash, out _) is not null;

    /// <summary>Records that the presence's key is in the presence's topic.</summary>
    /// <returns>Whether its key was in no topic before.</returns>
    public bool Put(Presence presence)
    {
        if (_table.Find(presence.Key, presence.KeyHash, out var index) is not { } known)
        {
            Add(presence, index);
            return true;
        }

        _table.Set(
            index,
            known switch
            {
                KeyTopics several when several.Topics.Contains(presence.Topic) => several.Topics.Count == 1 ? presence : several,
                KeyTopics several => several with { Topics = several.Topics.Add(presence.Topic) },
                Presence other when other.Topic != presence.Topic => new KeyTopics(
                    other.Key,
                    other.KeyHash,
                    ImmutableSortedSet.Create(StringComparer.Ordinal, other.Topic, presence.Topic)
                ),
                _ => presence,
            }
        );
        return false;
    }

    /// <summary>Records that a key has left a topic.</summary>
    /// <param name="last">The key's last presence in that topic.</param>
    /// <returns>Whether the key is now in no topic.</returns>
    public bool Remove(Presence last)
    {
        if (_table.Find(last.Key, last.KeyHash, out var index) is not { } known)
            return false;

        var entry = known switch
        {
            Presence presence when presence.Topic == last.Topic => null,
            KeyTopics several => several.Topics.Remove(last.Topic) is { IsEmpty: false } rest ? several with { Topics = rest } : null,
            _ => known,
        };
        _table.Set(index, entry);
        if (entry is null)
            _count--;
        return entry is null;
    }

    /// <param name="vacant">
    /// The index of the key's earlier entry, or -1. Without reusing it, a key that keeps joining and leaving would build an ever longer
    /// probe sequence.
    /// </param>
    private void Add(Presence presence, int vacant)
    {
        if (vacant >= 0)
        {
            _table.Set(vacant, presence);
        }
        else
        {
            if (_table.IsFull)
                Volatile.Write(ref _table, _table.Compacted(_count));
            _table.Add(presence, presence.KeyHash);
        }

        _count++;
    }

    private sealed record KeyTopics(string Key, int Hash, ImmutableSortedSet<string> Topics);

    /// <summary>
    /// A compact hash table like Python's dictionaries (Hettinger, 2012): entries are stored in insertion order, and four-byte slots
    /// index them. New references are therefore adjacent, which is cheap for the garbage collector, and looking up an absent key reads
    /// no entry.
    /// </summary>
    private sealed class Table
    {
        private const int CapacityMin = 8;

        // Zero if free. Otherwise the low bits are the index of an entry plus one, and the high bits are those of its hash. At most half
        // are taken.
        private readonly int[] _slots;

        // A Presence, or a KeyTopics if the key is in several topics; null once the key has gone.
        private readonly Entry[] _entries;
        private int _used;

        /// <summary>Reserves at least 25% spare capacity, so that copying the table costs amortized O(1) per change.</summary>
        public Table(int count)
        {
            _entries = new Entry[BitOperations.RoundUpToPowerOf2((uint)Math.Max(CapacityMin, count + (count / 4)))];
            _slots = new int[2 * _entries.Length];
        }

        public bool IsFull => _used == _entries.Length;

        /// <param name="index">The index of the key's entry. For an absent key, that of a vacant entry with the same hash, or -1.</param>
        public object? Find(string key, int hash, out int index)
        {
            index = -1;
            var mask = _slots.Length - 1;
            for (var at = hash & mask; Volatile.Read(ref _slots[at]) is var slot and not 0; at = (at + 1) & mask)
            {
                if (((slot ^ hash) & ~mask) != 0)
                    continue;

                var entry = Volatile.Read(ref _entries[(slot & mask) - 1].Value);
                if (entry is not null && (entry is Presence presence ? presence.Key : ((KeyTopics)entry).Key) != key)
                    continue;

                index = (slot & mask) - 1;
                if (entry is not null)
                    return entry;
            }

            return null;
        }

        public void Set(int index, object? entry) => Volatile.Write(ref _entries[index].Value, entry);

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Add(object entry, int hash)
        {
            var mask = _slots.Length - 1;
            var at = hash & mask;
            while (_slots[at] != 0)
            {
                at = (at + 1) & mask;
            }

            _entries[_used++].Value = entry;
            Volatile.Write(ref _slots[at], (hash & ~mask) | _used);
        }

        // Tiered compilation would not optimize a method that runs this rarely, yet all requests to the shard wait for it.
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public Table Compacted(int count)
        {
            var table = new Table(count);
            foreach (var entry in _entries)
            {
                if (entry.Value is { } kept)
                    table.Add(kept, kept is Presence presence ? presence.KeyHash : ((KeyTopics)kept).Hash);
            }

            return table;
        }

        // A struct wrapper avoids the covariance check on each store into an object array.
        private struct Entry
        {
            public object? Value;
        }
    }
}
