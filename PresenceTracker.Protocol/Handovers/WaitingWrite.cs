using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>A request that a stopping shard has applied, and that its receiver has yet to confirm.</summary>
internal sealed class WaitingWrite(ShardRequest request, WriteResult[] results, MonotonicTime until)
{
    public MonotonicTime Until { get; } = until;

    public List<PresenceId> NewLeases { get; } = [];

    /// <summary>Lasts until the peers have the local copies of the new leases; null if there are none.</summary>
    public ReplicationWait? Replication { get; set; }

    /// <summary>The leases whose local copies do not show the write yet.</summary>
    public List<PresenceId> Postponed { get; } = [];

    /// <summary>The relayed calls that are unanswered.</summary>
    public List<WriteStep.AtHolders> Steps { get; } = [];

    public bool IsAnswered { get; private set; }

    /// <param name="answer">Null if the receiver has not answered.</param>
    public void Merge(int index, LeaseCall call, TrackResult? answer)
    {
        // A renewal keeps NotTracked, on which its sender takes the lease over.
        var hasMoved = results[index].Result.Status == TrackStatus.NotTracked;
        if (answer is null && call is not LeaseCall.Renewal)
            results[index] = results[index] with { Result = new TrackResult(TrackStatus.Unanswered, null) };
        else if (answer is { } remote && hasMoved)
            results[index] = results[index] with { Result = remote };
    }

    /// <summary>Completes the request, unless it is complete.</summary>
    public void Answer(IPartContext context)
    {
        if (IsAnswered)
            return;

        IsAnswered = true;
        foreach (var (index, _, call) in Steps.SelectMany(step => step.Calls))
            Merge(index, call, answer: null);
        request.Complete([.. results], context);
    }
}
