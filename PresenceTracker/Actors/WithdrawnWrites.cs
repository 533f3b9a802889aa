using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Actors;

/// <summary>Rejects the writes that no peer would list because this node has withdrawn, so that their users move to another node.</summary>
internal static class WithdrawnWrites
{
    public static bool Rejects(NodeRuntime runtime, WriteOperation operation) =>
        runtime.HasWithdrawn
        && operation switch
        {
            // A ban also replicates in the ban table, and a reporter's status matters to this node itself.
            { Id.Topic: ReservedTopics.Bans or ReservedTopics.Handlers } => false,
            WriteOperation.Track => true,
            WriteOperation.Update or WriteOperation.Renew or WriteOperation.SetInvisible => RejectsUpdate(runtime, operation.Id),
            _ => false,
        };

    /// <summary>An update of another node's lease passes, because it is forwarded there.</summary>
    public static bool RejectsUpdate(NodeRuntime runtime, PresenceId id) =>
        runtime.HasWithdrawn
        && runtime
            .ViewPairOf(id.Topic)
            .GetByKey(id.Topic, id.Key, id.Owner)
            .Exists(presence => presence.Node.Address == runtime.Directory.Self.Address);

    /// <summary>
    /// Cancels a call that can be canceled. The host cancels a worker's token only after the last request, and would report any other
    /// exception as the worker's failure.
    /// </summary>
    public static Task<T> FailAsync<T>(CancellationToken cancellationToken)
    {
        var stopped = new TrackerStoppedException(TrackerStoppedException.RequestedReason);
        return Task.FromException<T>(cancellationToken.CanBeCanceled ? stopped.ToCancellation() : stopped);
    }
}
