using System.Collections;
using System.Runtime.CompilerServices;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// An immutable snapshot of the presences in a topic. Reading it never waits for a writer and never shows a partial update. Presences are
/// enumerated by key (ordinal order), then by node and age.
/// </summary>
public sealed class TopicView : IReadOnlyCollection<Presence>
{
    internal TopicView(string topic, ulong version, SortedTree<KeyPresences> keys, int metaCount)
    {
        Topic = topic;
        Version = version;
        Tree = keys;
        MetaCount = metaCount;
    }

    public string Topic { get; }

    /// <summary>Counts the changes of the topic's shard on this node; the version of a later view of a topic is higher.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ulong Version { get; }

    /// <summary>The number of distinct keys. A user with several devices counts once. O(1).</summary>
    public int KeyCount => Tree.Count;

    /// <summary>The number of presences. O(1).</summary>
    public int MetaCount { get; }

    /// <summary>The keys that are present, in ordinal order.</summary>
    public IEnumerable<string> Keys
    {
        get
        {
            var keys = Tree.GetEnumerator();
            while (keys.MoveNext())
            {
                yield return keys.Key;
            }
        }
    }

    int IReadOnlyCollection<Presence>.Count => MetaCount;

    internal SortedTree<KeyPresences> Tree { get; }

    public static TopicView Empty(string topic, ulong version = 0) => new(topic, version, SortedTree<KeyPresences>.Empty, 0);

    public bool Contains(string key) => Tree.TryGet(key, out _);

    /// <summary>Returns the presences of a key, or an empty list if the key is not present.</summary>
    public KeyPresences GetByKey(string key) => Tree.TryGet(key, out var presences) ? presences : default;

    /// <summary>Returns the position of a key in <see cref="Keys"/>, or null if the key is not present. O(log n).</summary>
    internal int? IndexOfKey(string key) => Tree.IndexOf(key);

    /// <summary>Returns <see cref="Keys"/> from a position onwards. Skipping to that position is O(log n).</summary>
    internal IEnumerable<string> KeysFrom(int index) => Tree.KeysFrom(Math.Max(0, index));

    /// <summary>
    /// Returns the keys whose <see cref="KeyPresences"/> are not equal in another snapshot of the topic, in ordinal order. If one snapshot
    /// derives from the other, the cost is O(log n) for each change between them.
    /// </summary>
    internal IEnumerable<string> KeysChangedSince(TopicView other) => SortedTreeComparison<KeyPresences>.DifferentKeys(other.Tree, Tree);

    /// <summary>Returns the view after the events that follow this one. Use it to follow a topic from another process.</summary>
    /// <returns>Null if an event refers to a presence that is not in the view, which means that an earlier event was missed.</returns>
    public TopicView? After(IEnumerable<PresenceEvent> events)
    {
        var editor = new TopicEditor();
        editor.Begin(this);
        foreach (var change in events)
        {
            if (change.Kind != PresenceEventKind.Joined)
            {
                // Matches by id and ref (the version of a presence) only, because the node or shard that holds it may have a new id by now.
                var gone = change.Previous ?? change.Presence;
                var sameOwner = editor.GetByKey(gone.Key).OwnedBy(gone.OwnerUtf8);
                if (sameOwner.FirstOrDefault(other => other.HasSameId(gone) && other.HasSameRef(gone)) is not { } listed)
                {
                    return null;
                }

                editor.Remove(listed);
            }

            if (change.Kind != PresenceEventKind.Left)
            {
                editor.Add(change.Presence);
            }
        }

        return editor.Complete(Version + 1);
    }

    /// <summary>Returns the view without these keys. O(log n) for each, however many presences it has.</summary>
    internal TopicView Without(IEnumerable<string> keys)
    {
        var (editor, metaCount) = (new SortedTreeEditor<KeyPresences>(), MetaCount);
        editor.Begin(Tree);
        foreach (var key in keys)
        {
            metaCount -= editor.TryGet(key, out var presences) ? presences.Count : 0;
            editor.Remove(key);
        }

        return new(Topic, Version + 1, editor.Complete(), metaCount);
    }

    public Enumerator GetEnumerator() => new(Tree.GetEnumerator());

    IEnumerator<Presence> IEnumerable<Presence>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Enumerates the presences without allocating an enumerator object.</summary>
    public struct Enumerator : IEnumerator<Presence>
    {
        private SortedTreeEnumerator<KeyPresences> _keys;
        private Presence? _current;

        // How many presences of the current key are still to come.
        private int _left;

        internal Enumerator(SortedTreeEnumerator<KeyPresences> keys) => _keys = keys;

        public readonly Presence Current => _current!;

        readonly object IEnumerator.Current => Current;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public bool MoveNext()
        {
            if (_left == 0)
            {
                if (!_keys.MoveNext())
                    return false;
                if ((_current = _keys.Value.Only) is not null)
                    return true;

                _left = _keys.Value.Count;
            }

            _current = _keys.Value[^_left--];
            return true;
        }

        public readonly void Reset() => throw new NotSupportedException("Reset is not supported. Get a new enumerator instead.");

        public readonly void Dispose()
        {
            // There is nothing to release.
        }
    }
}
