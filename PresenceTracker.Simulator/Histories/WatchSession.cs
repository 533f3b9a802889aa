using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// What one event stream of a node has told, from its first state to its end; it may be told a state anew. Not thread-safe.
/// </summary>
internal sealed class WatchSession(int node, string topic)
{
    private readonly PresenceFold<ShownPresence> _fold = new();
    private readonly List<ShownPresence> _shown = [];
    private readonly List<(TimeSpan At, ulong Digest)> _steps = [];
    private ulong _digest;

    public int Node { get; } = node;

    public string Topic { get; } = topic;

    public IReadOnlyList<ShownPresence> Shown => _shown;

    /// <summary>The digest of the fold from each moment on.</summary>
    public IReadOnlyList<(TimeSpan At, ulong Digest)> Steps => _steps;

    /// <summary>Null while it goes on.</summary>
    public TimeSpan? Ended { get; private set; }

    /// <summary>The same for the same refs, in whatever order.</summary>
    public static ulong Digest(IEnumerable<string> refs) => refs.Aggregate(0UL, (digest, one) => digest ^ HashOf(one));

    public Span SpanUntil(TimeSpan end) => new(_steps.Count > 0 ? _steps[0].At : end, Ended ?? end);

    public Span SpanOf(ShownPresence shown, TimeSpan end) => new(shown.From, shown.Until ?? Ended ?? end);

    /// <summary>The first one, or one in the place of all that was told before.</summary>
    public void State(IEnumerable<ShownPresence> state, TimeSpan at)
    {
        foreach (var (_, presence) in _fold.Present)
        {
            presence.Until = at;
        }

        _fold.Clear();
        _digest = 0;
        Diff(state, [], at);
    }

    /// <exception cref="CheckFailedException">
    /// Joins and leaves do not alternate, or a presence leaves under another key than it had.
    /// </exception>
    public void Diff(IEnumerable<ShownPresence> joins, IEnumerable<(string Key, string Ref)> leaves, TimeSpan at)
    {
        foreach (var joined in joins)
        {
            _fold.Join(joined.Ref, joined);
            _shown.Add(joined);
            _digest ^= HashOf(joined.Ref);
        }

        foreach (var (key, left) in leaves)
        {
            var gone = _fold.Leave(left);
            if (gone.Key != key)
                throw new CheckFailedException(nameof(WatchSession), "a leave matches its join", $"{gone} left as {key}");
            gone.Until = at;
            _digest ^= HashOf(left);
        }

        _steps.Add((at, _digest));
    }

    public void End(TimeSpan at) => Ended = at;

    private static ulong HashOf(string text) => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(text.AsSpan()));
}

/// <summary>One presence as an event stream showed it, from its join, or from the state in which it stood, to its leave.</summary>
internal sealed class ShownPresence(string key, string reference, int number, int holder, TimeSpan from)
{
    public string Key { get; } = key;

    public string Ref { get; } = reference;

    /// <summary>Of the meta.</summary>
    public int Number { get; } = number;

    /// <summary>The node that tracks it.</summary>
    public int Holder { get; } = holder;

    public TimeSpan From { get; } = from;

    /// <summary>Null if it stood until the stream ended.</summary>
    public TimeSpan? Until { get; set; }

    public override string ToString() => $"{Key} {Ref} ({Number}, of node {Holder})";
}
