using System.Text;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Clients;

/// <summary>A request to the cluster from a program outside it, with the completion that the caller awaits.</summary>
internal abstract record ClientCall
{
    /// <summary>The reason with which calls fail once the client is being disposed.</summary>
    public const string DisposedReason = "the client was disposed";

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

    /// <summary>Renews or ends a lease.</summary>
    public sealed record WriteLease(LeaseCall Call) : ClientCall
    {
        private bool _isRetained;

        /// <summary>The lease that this call renews; null if the call ends a lease.</summary>
        public KeptLease? Lease { get; set; }

        public TaskCompletionSource<TrackResult> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override int Bytes => Call.EncodedBytesMax;

        public override bool IsAbandoned => Lease is { Callers: 0 };

        /// <summary>Counts this call among the lease's callers, until the call is rejected or abandoned.</summary>
        public void Retain(KeptLease lease)
        {
            (Lease, _isRetained) = (lease, true);
            lease.Callers++;
        }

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
            // A gateway omits the counts only if it rejects the token.
            if (index < counts.Length)
                Completion.TrySetResult(counts[index]);
            else
                Fail(new RefusedByClusterException(RefusedByClusterException.TokenRequired));
        }
    }
}
