namespace PresenceTracker.Protocol.Presences;

/// <summary>A batch of changes to one topic. To keep a snapshot of the topic up to date, apply each diff to it in order.</summary>
/// <param name="Before">
/// The topic before the changes; equal to <see cref="After"/> of the previous diff, except for the node of a lease that was handed over.
/// </param>
/// <param name="After">The topic after the changes.</param>
/// <param name="Events">
/// The changes, in order. Empty only if nothing visible changed. In a subscription of a tracker, a leave and the previous state of an
/// update are the object from its snapshot or from an earlier event, even if the lease has moved to another node since.
/// </param>
public sealed record TopicDiff(TopicView Before, TopicView After, ImmutableArray<PresenceEvent> Events)
{
    public string Topic => After.Topic;

    /// <summary>
    /// Presences that replaced others which look the same to readers, as after a restart of a shard. They cause no events. Code that
    /// keeps the presences of <see cref="After"/> must store these instead.
    /// </summary>
    internal ImmutableArray<Presence> Exchanged { get; init; } = [];

    /// <summary>The <see cref="Exchanged"/> leases that a stopping node has handed over.</summary>
    internal ImmutableArray<LeaseMove> Moves { get; init; } = [];

    public IEnumerable<Presence> Joins => Events.Where(e => e.Kind == PresenceEventKind.Joined).Select(e => e.Presence);

    public IEnumerable<(Presence Presence, LeaveReason Reason)> Leaves =>
        Events.Where(e => e.Kind == PresenceEventKind.Left).Select(e => (e.Presence, e.Reason));

    public IEnumerable<(Presence Previous, Presence Presence)> Updates =>
        Events.Where(e => e.Kind == PresenceEventKind.Updated).Select(e => (e.Previous!, e.Presence));

    /// <summary>The keys whose first presence joined: users who were not in the topic before, on any device.</summary>
    /// <remarks>A user who has both joined and left within this diff is only in <see cref="Events"/>.</remarks>
    public IEnumerable<string> KeysJoined =>
        Events.Select(e => e.Presence.Key).Distinct(StringComparer.Ordinal).Where(key => !Before.Contains(key) && After.Contains(key));

    /// <summary>The keys whose last presence left: users who are no longer in the topic on any device.</summary>
    public IEnumerable<string> KeysLeft =>
        Events.Select(e => e.Presence.Key).Distinct(StringComparer.Ordinal).Where(key => Before.Contains(key) && !After.Contains(key));

    /// <summary>
    /// Computes the diff between two views of a topic. A presence that is the same in both views produces no event. The same topic, key and
    /// owner with a different ref or meta is an update. Leaves have the reason <see cref="LeaveReason.Unobserved"/>.
    /// </summary>
    /// <remarks>If one view derives from the other, the cost follows the number of changes. Otherwise it is linear.</remarks>
    public static TopicDiff Between(TopicView before, TopicView after)
    {
        var events = ImmutableArray.CreateBuilder<PresenceEvent>();
        var exchanged = ImmutableArray.CreateBuilder<Presence>();
        var moves = ImmutableArray.CreateBuilder<LeaseMove>();
        var updated = new LookupSet<Presence>(ReferenceEqualityComparer.Instance);

        // The events of new keys come last.
        foreach (var key in after.KeysChangedSince(before).OrderBy(key => !before.Contains(key)))
        {
            var old = before.GetByKey(key);
            var now = after.GetByKey(key);

            // Matches presences by ref first, because an owner may be listed twice, under an old and a new incarnation.
            foreach (var presence in now.NotIn(old))
            {
                var sameOwner = old.OwnedBy(presence.OwnerUtf8);
                if (sameOwner.FirstOrDefault(presence.LooksSameToReaders) is { } same)
                {
                    exchanged.Add(presence);
                    if (LeaseMove.Of(same, presence) is { } move)
                        moves.Add(move);
                }
                else if (sameOwner.FirstOrDefault(IsGone) is { } previous)
                {
                    updated.Add(previous);
                    events.Add(PresenceEvent.Updated(previous, presence));
                }
                else
                {
                    events.Add(PresenceEvent.Joined(presence));
                }
            }

            events.AddRange(old.NotIn(now).Where(IsGone).Select(o => PresenceEvent.Left(o, LeaveReason.Unobserved)));

            bool IsGone(Presence earlier) => !updated.Contains(earlier) && !IsIn(now.OwnedBy(earlier.OwnerUtf8), earlier);
        }

        return new TopicDiff(before, after, events.ToImmutable()) { Exchanged = exchanged.ToImmutable(), Moves = moves.ToImmutable() };

        static bool IsIn(KeyPresences presences, Presence presence) => presences.Any(presence.LooksSameToReaders);
    }
}
