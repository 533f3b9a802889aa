using System.Text;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Clients;

/// <summary>A request to the cluster from a program outside it, with the completion that the caller awaits.</summary>
internal closed record ClientCall
{
    /// <summary>The reason with which calls fail once the client is being disposed.</summary>
    public const string DisposedReason = TrackerStoppedException.ClientDisposedReason;

    private ClientCall() { }

    /// <summary>An upper bound of the bytes that this call takes in a message.</summary>
    public abstract int Bytes { get; }

    /// <summary>Whether the request need not be sent, because all calls for its lease were canceled or rejected.</summary>
    public virtual bool IsAbandoned => false;

    public static LimitExceededException TooManyWaiting(int max) =>
        new("calls", $"more than {max} at one time", $"at most {max} pending calls", LimitExceededException.CallLater)
        {
            IsTemporary = true,
        };

    public abstract void Fail(Exception cause);

    /// <summary>Starts, renews or ends a lease: a presence that expires unless the client keeps renewing it in the background.</summary>
    public sealed record WriteLease(LeaseCall Call) : ClientCall
    {
        private bool _isRetained;

        /// <summary>The lease that this call renews; null if the call ends a lease.</summary>
        public KeptLease? Lease { get; set; }

        public TaskCompletionSource<TrackResult> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override int Bytes => Call.EncodedBytesMax;

        public override bool IsAbandoned => Lease is { Callers: 0 };

        /// <summary>Counts this call as a reason to keep the lease. The client gives up a lease whose count falls to zero.</summary>
        public void Retain(KeptLease lease)
        {
            (Lease, _isRetained) = (lease, true);
            lease.Callers++;
        }

        /// <summary>Undoes <see cref="Retain"/>, because the caller has canceled or the cluster has rejected the call.</summary>
        public void Abandon()
        {
            if (!_isRetained)
                return;

            _isRetained = false;
            Lease!.Callers--;
        }

        public override void Fail(Exception cause)
        {
            Completion.TrySetException(cause);

            // Mark the exception as observed, because no caller awaits a background renewal.
            _ = Completion.Task.Exception;
        }
    }

    /// <summary>Counts the presences in a topic.</summary>
    public sealed record CountTopic(string Topic) : ClientCall
    {
        private const int OverheadBytes = 8;

        public TaskCompletionSource<TopicCount> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override int Bytes => OverheadBytes + Encoding.UTF8.GetByteCount(Topic);

        public override void Fail(Exception cause) => Completion.TrySetException(cause);

        public void Complete(ImmutableArray<TopicCount> counts, int index)
        {
            // The node that answers a batch of calls omits the counts only if it rejects the client's token.
            if (index < counts.Length)
                Completion.TrySetResult(counts[index]);
            else
                Fail(new RefusedByClusterException(RefusedByClusterException.TokenRequired));
        }
    }
}
