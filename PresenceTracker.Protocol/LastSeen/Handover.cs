namespace PresenceTracker.Protocol.LastSeen;

/// <summary>The node is about to leave, and must first pass its last-seen times to its neighbors.</summary>
/// <param name="Shards">The number of running shards.</param>
internal sealed record HandoverBegan(int Shards);

/// <summary>
/// Asks a stopping node's shard for the presences that no staying node will report: its own, and those of departed nodes that are still in
/// their leave grace.
/// </summary>
/// <param name="Staying">The process ids of the other live nodes.</param>
internal sealed record DeparturesRequested(ImmutableSortedSet<ulong> Staying)
{
    /// <param name="silenceOf">Returns the time since a local presence's last sign of life; null unless it is disconnected.</param>
    public ShardDepartures Answer(IEnumerable<TopicView> topics, Func<PresenceId, TimeSpan?> silenceOf)
    {
        var leaves = ImmutableArray.CreateBuilder<PresenceEvent>();
        var timedOut = ImmutableArray.CreateBuilder<(PresenceId, TimeSpan)>();
        foreach (var presence in topics.SelectMany(topic => topic).Where(listed => !Staying.Contains(listed.Node.Incarnation.ProcessId)))
        {
            leaves.Add(PresenceEvent.Left(presence, LeaveReason.NodeLeft));
            if (silenceOf(presence.Id) is { } silence)
                timedOut.Add((presence.Id, silence));
        }

        return new ShardDepartures(leaves.DrainToImmutable(), timedOut.DrainToImmutable());
    }
}

/// <summary>A shard's answer to <see cref="DeparturesRequested"/>, as arguments for <see cref="LastSeenPart.Record"/>.</summary>
internal sealed record ShardDepartures(ImmutableArray<PresenceEvent> Leaves, ImmutableArray<(PresenceId Id, TimeSpan Silence)> TimedOut);

/// <summary>The effect that lets a stopping node leave: its neighbors have its times, or it has stopped waiting for them.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record HandoverEnded;
