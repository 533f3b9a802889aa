namespace PresenceTracker.Protocol.LastSeen;

/// <summary>
/// Starts the handover, in which a stopping node passes its users' last-seen times to its neighbors. <see cref="LastSeenPart"/> sends
/// <see cref="DeparturesRequested"/> to each running shard, passes on their answers, and emits <see cref="HandoverEnded"/>.
/// </summary>
internal sealed record HandoverBegan(int Shards);

/// <summary>Asks a shard for the presences that no staying node will report: this node's, and those of departed or failed nodes.</summary>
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

/// <summary>A shard's answer: a leave for each such presence, and for the disconnected ones, how long ago they were last seen.</summary>
internal sealed record ShardDepartures(ImmutableArray<PresenceEvent> Leaves, ImmutableArray<(PresenceId Id, TimeSpan Silence)> TimedOut);

/// <summary>The effect that lets a stopping node leave: its neighbors have its times, or it has stopped waiting for them.</summary>
internal sealed record HandoverEnded;
