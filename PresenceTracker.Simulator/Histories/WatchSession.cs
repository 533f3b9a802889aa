using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace PresenceTracker.Simulator.Histories;

/// <summary>Records the states and diffs that one event stream delivered. Not thread-safe.</summary>
internal sealed class WatchSession(int node, string topic)
{
    private readonly PresenceFold<ShownPresence> _fold = new();
    private readonly List<ShownPresence> _shown = [];
    private readonly List<(TimeSpan At, ulong Digest)> _steps = [];
    private ulong _digest;

    public int Node { get; } = node;

    public string Topic { get; } = topic;

    public IReadOnlyList<ShownPresence> Shown => _shown;

    /// <summary>The digest of the list after each state or diff.</summary>
    public IReadOnlyList<(TimeSpan At, ulong Digest)> Steps => _steps;

    /// <summary>When the stream ended, or null while it is open.</summary>
    public TimeSpan? Ended { get; private set; }

    /// <summary>Returns a hash of the refs that does not depend on their order.</summary>
    public static ulong Digest(IEnumerable<string> refs) => refs.Aggregate(0UL, (digest, one) => digest ^ HashOf(one));

    public Span SpanUntil(TimeSpan end) => new(_steps.Count > 0 ? _steps[0].At : end, Ended ?? end);

    public Span SpanOf(ShownPresence shown, TimeSpan end) => new(shown.From, shown.Until ?? Ended ?? end);

    /// <summary>Replaces the whole list.</summary>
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

/// <summary>One presence, and the time during which an event stream listed it.</summary>
internal sealed class ShownPresence(string key, string reference, int number, int holder, TimeSpan from)
{
    public string Key { get; } = key;

    public string Ref { get; } = reference;

    /// <summary>The unique number in the presence's meta.</summary>
    public int Number { get; } = number;

    /// <summary>The node that tracks it.</summary>
    public int Holder { get; } = holder;

    public TimeSpan From { get; } = from;

    /// <summary>When the presence left, or null if it stayed until the stream ended.</summary>
    public TimeSpan? Until { get; set; }

    public override string ToString() => $"{Key} {Ref} ({Number}, of node {Holder})";
}
