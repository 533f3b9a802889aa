using PresenceTracker.Protocol.Tables;

namespace PresenceTracker.Protocol.LastSeen;

/// <summary>When each key (user) last left, merged among all nodes. Above twice <c>keysMin</c> keys, it forgets the older half.</summary>
/// <remarks>
/// A departure has two times: <c>At</c>, the user's last sign of life, and <c>Rank</c>, when the key was certainly still listed as online.
/// <c>LeftAt</c> is the later one. They are equal for a normal leave. <c>At</c> is earlier for a timeout, and 0 if the application erased
/// the time. The higher rank wins a merge, but in two cases <see cref="Merge"/> then takes <c>At</c> from the loser.
/// </remarks>
/// <param name="backlog">Queues changed rows for the persistent store; null if there is none.</param>
internal sealed class LastSeenTable(int keysMin, LastSeenBacklog? backlog = null)
{
    /// <summary>The source of a departure that was loaded from the persistent store.</summary>
    public const ulong StoreSource = ulong.MaxValue;

    // Forgotten keys must not come back from peers, or the nodes would pass them around forever.
    private long _forgottenUpTo;

    public ReplicatedTable<string, LastSeenValue> Rows { get; } = new(LastSeenValue.Max);

    public LastSeenValue this[string key] => Rows.Find(key)?.Value ?? default;

    /// <param name="source">The process id of the peer that sent the departure; 0 if it is from this node.</param>
    public void Merge(string key, LastSeenValue departure, ulong source, long now)
    {
        if (source != 0 && departure.LeftAt <= _forgottenUpTo && Rows.Find(key) is null)
            return;

        var known = this[key];
        Rows.Merge(key, departure, source);

        // One device timed out after another had left normally. The timeout has the higher rank, but the leave has the later sign of life.
        if (departure.MasksLaterSignOfLife(known) || known.MasksLaterSignOfLife(departure))
            Rows.Merge(key, new LastSeenValue(Math.Max(known.Rank, departure.Rank), Math.Max(known.At, departure.At)), 0);
        // An erased time stays erased if the higher rank is only the timeout of a client that was already silent at the erasure.
        if (departure.ErasesLaterTimeout(known) || known.ErasesLaterTimeout(departure))
            Rows.Merge(key, new LastSeenValue(Math.Max(known.Rank, departure.Rank), At: 0), 0);
        if (backlog is not null && this[key] is var merged && merged != known)
            backlog.OnChanged(key, merged, isFromStore: source == StoreSource && merged == departure);
        if (Rows.Count > 2 * keysMin)
            ForgetOldest(now);
    }

    /// <summary>Forgets the keys that left before that time, and does not accept them again.</summary>
    public void ForgetBefore(long time)
    {
        Rows.RemoveAll(row => row.Value.LeftAt < time);
        _forgottenUpTo = Math.Max(_forgottenUpTo, time - 1);
    }

    private void ForgetOldest(long now)
    {
        var times = Rows.After(0).Select(row => row.Value.LeftAt).ToArray();
        Array.Sort(times);
        var forgotten = times.Length - keysMin;
        var last = times[forgotten - 1];
        var ties = forgotten - Array.IndexOf(times, last);
        Rows.RemoveAll(row => row.Value.LeftAt < last || (row.Value.LeftAt == last && ties-- > 0));

        // A time from a clock that runs ahead must not block the departures that are still to come.
        _forgottenUpTo = Math.Min(last, now);
    }
}
