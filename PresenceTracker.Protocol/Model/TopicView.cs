using System.Collections;
using System.Runtime.CompilerServices;

namespace PresenceTracker.Protocol.Presences;

/// <summary>
/// Everybody in one topic at one moment. Immutable, so that a reader never waits for a writer and never sees half of an update.
/// Enumerates the presences by key (ordinal), and within a key by node and age.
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

    /// <summary>How many different keys are present: users, however many devices each has. O(1).</summary>
    public int KeyCount => Tree.Count;

    /// <summary>How many presences there are. O(1).</summary>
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

    /// <summary>The presences of one key; empty if it is not here.</summary>
    public KeyPresences GetByKey(string key) => Tree.TryGet(key, out var presences) ? presences : default;

    /// <summary>
    /// Applies the events that another reader of the same view received, and returns the new view. For programs that follow a topic remotely.
    /// </summary>
    /// <returns>Null if a presence that leaves or changes is not in the view, which means that an event was missed.</returns>
    public TopicView? After(IEnumerable<PresenceEvent> events)
    {
        var editor = Edit();
        foreach (var told in events)
        {
            if (told.Kind != PresenceEventKind.Joined)
            {
                // Matches by id and ref, as readers do, because the presence's replica may have another id by now.
                var gone = told.Previous ?? told.Presence;
                if (editor.GetByKey(gone.Key).FirstOrDefault(presence => presence.IsSameAs(gone) && presence.RefUtf8.Span.SequenceEqual(gone.RefUtf8.Span)) is not { } listed)
                {
                    return null;
                }

                editor.Remove(listed);
            }

            if (told.Kind != PresenceEventKind.Left)
            {
                editor.Add(told.Presence);
            }
        }

        return editor.Complete(Version + 1);
    }

    public Enumerator GetEnumerator() => new(Tree.GetEnumerator());

    IEnumerator<Presence> IEnumerable<Presence>.GetEnumerator() => GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    internal TopicEditor Edit()
    {
        var editor = new TopicEditor();
        editor.Begin(this);
        return editor;
    }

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
                if (!_keys.MoveNext()) return false;
                if ((_current = _keys.Value.Only) is not null) return true;

                _left = _keys.Value.Count;
            }

            _current = _keys.Value[^_left--];
            return true;
        }

        public readonly void Reset() => throw new NotSupportedException("a view is enumerated anew by another enumerator");

        public readonly void Dispose()
        {
            // There is nothing to release.
        }
    }
}
