using System.Runtime.CompilerServices;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>
/// <see cref="KnownPresences"/> for a <c>OneNode</c> handler. The reporter routes events by their current nodes, so the objects are
/// substituted only at delivery. Thread-safe.
/// </summary>
internal sealed class ReportedPresences
{
    private readonly Lock _gate = new();
    private readonly KnownPresences _known = new();

    // Weak, because most events are delivered by another node, and others are coalesced.
    private readonly ConditionalWeakTable<Presence, Presence> _substitutes = [];

    public void Observe(TopicDiff diff)
    {
        TopicDiff translated;
        lock (_gate)
            translated = _known.Apply(diff);
        if (ReferenceEquals(translated, diff))
            return;

        foreach (
            var (removed, known) in diff.Events.Select(KnownPresences.RemovedBy).Zip(translated.Events.Select(KnownPresences.RemovedBy))
        )
        {
            if (removed != known)
                _substitutes.AddOrUpdate(removed!, known!);
        }
    }

    public PresenceEvent Deliver(PresenceEvent change)
    {
        // After a reset, the handler gets the current objects as joins.
        if (change.Kind == PresenceEventKind.Joined)
        {
            lock (_gate)
                _known.Replace(change.Presence);
        }

        return KnownPresences.RemovedBy(change) is { } removed && _substitutes.TryGetValue(removed, out var known)
            ? KnownPresences.WithRemoved(change, known)
            : change;
    }
}
