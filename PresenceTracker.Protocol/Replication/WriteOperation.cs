using PresenceTracker.Protocol.Handovers;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker.Protocol.Replication;

/// <summary>An operation that a caller may request on one presence of this node.</summary>
/// <remarks>
/// A presence has an owner: a connection, an actor or a lease. A lease expires unless it is renewed, and the node that tracks it is said to
/// hold it. <c>Ref</c> is the unique id that the new version of the presence gets. The leave grace is how long a presence stays listed
/// after its connection is lost.
/// </remarks>
internal closed record WriteOperation(PresenceId Id)
{
    /// <summary>The prefix of the id of every owner that is a lease.</summary>
    public const string LeasePrefix = "lease:";

    /// <summary>
    /// A write to a lease counts from its arrival at the shard, but at the latest from this time. It changes nothing that was written
    /// afterwards. Null for a call that began on this node just now.
    /// </summary>
    internal LeaseStamp? NotAfter { get; init; }

    public static bool IsLeaseOwner(string owner) => owner.StartsWith(LeasePrefix, StringComparison.Ordinal);

    /// <summary>Returns the operation that ends a presence of any owner. A lease must also end on other, even unreachable, nodes.</summary>
    /// <param name="text">The reason text for <see cref="RemovalCause.Removed"/>; null otherwise.</param>
    public static WriteOperation EndOf(PresenceId id, RemovalCause cause = RemovalCause.Untracked, string? text = null) =>
        IsLeaseOwner(id.Owner) ? new EndLease(id, text) : new Untrack(id, cause, text);

    /// <summary>Adds a presence.</summary>
    /// <param name="OrUpdate">Whether to update the meta (metadata) if the presence already exists.</param>
    /// <param name="Lease">How long the lease keeps the presence without a renewal; zero for other owners.</param>
    /// <param name="Since">For a new presence, when it came online, in Unix seconds.</param>
    /// <param name="Actor">The owning actor, in the form that <see cref="Node.IPartContext.Watch"/> takes; null for other owners.</param>
    public sealed record Track(
        PresenceId Id,
        string Ref,
        Meta Meta,
        TimeSpan LeaveGrace,
        bool OrUpdate,
        TimeSpan Lease = default,
        long Since = 0,
        object? Actor = null
    ) : WriteOperation(Id)
    {
        /// <summary>Whether this is a lease, which another node may take over. A number (its term) rises with each takeover.</summary>
        public bool IsLease => Lease > TimeSpan.Zero;

        /// <summary>The requested visibility. With null, an existing presence keeps its visibility and a new one is visible.</summary>
        public bool? IsInvisible { get; init; }

        /// <summary>Whether an existing lease keeps its duration, because <c>Lease</c> is only a default.</summary>
        public bool KeepsDuration { get; init; }

        /// <summary>As <see cref="Presence.LoginStamp"/>, for a presence that is new.</summary>
        public long LoginStamp { get; init; }

        /// <summary>As <see cref="Presence.Attempt"/>, for a presence that is new.</summary>
        public ClientAttempt Attempt { get; init; }

        /// <summary>As <see cref="Presence.Place"/>. With the default, an existing presence keeps its place.</summary>
        internal RoomPlace Place { get; init; }

        /// <summary>Whether the caller is a remote client, which tries another node if this one rejects its lease.</summary>
        public bool CanFailOver { get; init; }

        /// <summary>Set if the caller has first tried another node that it lists as the lease's holder.</summary>
        internal Predecessor? Predecessor { get; init; }
    }

    /// <summary>Renews a lease. Nothing changes if this node does not hold the lease.</summary>
    /// <param name="Meta">Null leaves the meta as it is.</param>
    /// <param name="Lease">As in <see cref="Track"/>.</param>
    public sealed record Renew(PresenceId Id, string Ref, Meta? Meta, TimeSpan Lease = default) : WriteOperation(Id)
    {
        /// <summary>A renewal that arrives after this time has no effect. Null means no deadline.</summary>
        internal LeaseStamp? Until { get; init; }

        /// <summary>The requested visibility; null keeps the current one.</summary>
        public bool? IsInvisible { get; init; }

        /// <summary>The new <see cref="Presence.SinceUnixSeconds"/>, if the visibility changes.</summary>
        public long Since { get; init; }

        /// <inheritdoc cref="Track.KeepsDuration"/>
        public bool KeepsDuration { get; init; }

        internal bool IsOverdue(LeaseClock clock) => Until is { } until && clock.Next() > until;
    }

    /// <summary>Makes this node the newest holder of a lease again, because the newest copy lacks one of its writes.</summary>
    /// <param name="Ref">Used only if the meta or the visibility changes.</param>
    internal sealed record Reclaim(PresenceId Id, string Ref) : WriteOperation(Id);

    /// <summary>Takes over the lease of a lost node. The status is <c>NotTracked</c> if it has ended, or needs no adopter.</summary>
    /// <param name="Ref">Used only if readers see no copy with the same content.</param>
    internal sealed record Adopt(Orphan Orphan, string Ref) : WriteOperation(Orphan.Copy.Id);

    /// <summary>Replicates the current stamps and timing of a lease, which its adopter would need.</summary>
    internal sealed record Republish(PresenceId Id) : WriteOperation(Id);

    /// <summary>Takes over the lease of a stopping node. The status is <c>NotTracked</c> if it has ended, or has a newer holder.</summary>
    /// <param name="Until">After this time, by this node's clock, the operation has no effect.</param>
    internal sealed record TakeOver(OfferedLease Lease, string Ref, MonotonicTime Until) : WriteOperation(Lease.Id);

    /// <summary>Ends a stopping node's presence of a lease, if a newer one is listed or the lease has ended at its receiver.</summary>
    /// <param name="HasReceiversState">Whether this node lists what the receiver holds, so that a missing successor proves an end.</param>
    internal sealed record Release(PresenceId Id, bool HasReceiversState) : WriteOperation(Id);

    /// <summary>Makes an existing presence invisible or visible.</summary>
    /// <param name="Since">The new <see cref="Presence.SinceUnixSeconds"/>, if the visibility changes.</param>
    public sealed record SetInvisible(PresenceId Id, string Ref, bool IsInvisible, long Since) : WriteOperation(Id);

    /// <param name="ExpectedRef">If not null, the ref that the presence must still have.</param>
    /// <param name="Lease">The lease duration, if another node may hold the presence and update it there. Zero otherwise.</param>
    public sealed record Update(PresenceId Id, string Ref, Meta Meta, string? ExpectedRef = null, TimeSpan Lease = default)
        : WriteOperation(Id)
    {
        /// <inheritdoc cref="Track.Place"/>
        internal RoomPlace Place { get; init; }
    }

    /// <summary>Ends a lease that has expired, unless a renewal has arrived since its expiry timer was set.</summary>
    /// <param name="RenewedAt">The last renewal that the expiry timer knows of: <see cref="HeldLease.RenewedAt"/>.</param>
    public sealed record Expire(PresenceId Id, MonotonicTime RenewedAt) : WriteOperation(Id);

    /// <summary>Ends a lease, unless it was renewed later. The shard remembers that, to repeat it to a holder that has missed it.</summary>
    /// <param name="Text">The reason, if a caller other than the owner ends the lease; null otherwise.</param>
    public sealed record EndLease(PresenceId Id, string? Text = null) : WriteOperation(Id)
    {
        /// <summary>Whether the caller sends the end again if this node does not hold the lease. It is then not remembered yet.</summary>
        internal bool IsFirstAttempt { get; init; }

        /// <summary>Whether a removal's record stands for this end, so that the shard need not remember it.</summary>
        internal bool IsPartOfRemoval { get; init; }
    }

    /// <param name="Text">The reason text for <see cref="RemovalCause.Removed"/>; null otherwise.</param>
    public sealed record Untrack(PresenceId Id, RemovalCause Cause, string? Text = null) : WriteOperation(Id);

    /// <summary>Republishes the presence under a new ref, although its meta has not changed.</summary>
    public sealed record Refresh(PresenceId Id, string Ref) : WriteOperation(Id);

    /// <summary>The connection that owns the presence broke.</summary>
    /// <param name="Silence">The time since the client's last sign of life.</param>
    /// <param name="ExtraGrace">Added to the leave grace, if the presence has one.</param>
    public sealed record Disconnect(PresenceId Id, TimeSpan Silence = default, TimeSpan ExtraGrace = default) : WriteOperation(Id);
}

/// <summary>The copy of a lease that a track takes over. It supplies what the caller has not written, with the copy's own stamps.</summary>
internal sealed record Predecessor(Presence Copy)
{
    /// <summary>Whether its node has answered that it no longer holds the lease.</summary>
    public bool HasEnded { get; init; }

    /// <summary>Whether the caller has no meta, because it only changes the visibility.</summary>
    public bool SuppliesMeta { get; init; }
}

/// <summary>The outcome of one <see cref="WriteOperation"/>.</summary>
/// <param name="Presence">The local presence after the operation; null if there is none, or if the operation did not apply to it.</param>
internal readonly record struct WriteResult(TrackResult Result, Presence? Presence)
{
    /// <summary>Null unless that presence is a lease.</summary>
    internal HeldLease? Lease { get; init; }

    /// <summary>Whether a handover applies the write later. The result is then the expected one, and nothing has changed yet.</summary>
    internal bool IsPostponed { get; init; }
}
