using PresenceTracker.Owners;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Actors;

/// <summary>Rejects writes that no peer would list because this node has withdrawn, so that their users move to another node.</summary>
/// <remarks>The application's leases are exempt. They are a side effect of more important work, and a failure would move no user.</remarks>
internal static class WithdrawnWrites
{
    public static bool Rejects(NodeRuntime runtime, WriteOperation operation) =>
        runtime.Lifecycle.Withdrawn.IsCompleted
        && operation switch
        {
            // A reporter's status matters to this node itself.
            { Id.Topic: ReservedTopics.Handlers } => false,
            WriteOperation.Track track => track.CanFailOver || !IsExempt(runtime, track.Id),
            WriteOperation.Update or WriteOperation.Renew or WriteOperation.SetInvisible => RejectsUpdate(runtime, operation.Id),
            _ => false,
        };

    public static bool RejectsUpdate(NodeRuntime runtime, PresenceId id) =>
        runtime.Lifecycle.Withdrawn.IsCompleted
        && !IsExempt(runtime, id)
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

    // Once the actors have ended, a lease write fails in any case. It must then fail like the others.
    private static bool IsExempt(NodeRuntime runtime, PresenceId id) => Owner.LeaseOwner.IsId(id.Owner) && !runtime.Terminated.IsCompleted;
}
