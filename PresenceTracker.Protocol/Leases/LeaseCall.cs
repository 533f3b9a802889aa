using System.Text;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>Asks the holder of one lease to renew it, to update its presence, or to end it. A duplicate call is harmless.</summary>
/// <param name="Id">The presence that the lease owns.</param>
/// <remarks>A lease is a presence that expires unless it is renewed, and its holder is the node that tracks it.</remarks>
internal closed record LeaseCall(PresenceId Id)
{
    // The wire size of field tags, lengths, the duration and the times, rounded up. See the wire schema.
    private const int EncodedOverheadBytes = 64;

    /// <inheritdoc cref="WriteOperation.NotAfter"/>
    internal LeaseStamp? NotAfter { get; init; }

    /// <summary>An upper bound of the bytes that this call takes in a message.</summary>
    public int EncodedBytesMax =>
        EncodedOverheadBytes
        + Encoding.UTF8.GetByteCount(Id.Topic)
        + Encoding.UTF8.GetByteCount(Id.Key)
        + Encoding.UTF8.GetByteCount(Id.Owner)
        + this switch
        {
            Renewal { Meta: { } meta } => meta.Utf8.Length,
            Update update => update.Meta.Utf8.Length + (update.ExpectedRef?.Length ?? 0),
            _ => 0,
        };

    /// <summary>Returns the operation that the holder carries out for the call.</summary>
    /// <param name="nextRef">Returns an unused ref, the id of one version of a presence.</param>
    public WriteOperation ToOperation(Func<string> nextRef) =>
        this switch
        {
            Renewal renewal => new WriteOperation.Renew(Id, nextRef(), renewal.Meta, renewal.Duration)
            {
                IsInvisible = renewal.IsInvisible,
                KeepsDuration = renewal.KeepsDuration,
                Since = renewal.Since,
                Until = renewal.Until,
                NotAfter = NotAfter,
            },
            Update update => new WriteOperation.Update(Id, nextRef(), update.Meta, update.ExpectedRef) { NotAfter = NotAfter },
            _ => new WriteOperation.EndLease(Id) { NotAfter = NotAfter },
        };

    /// <summary>Returns the call that makes another node carry out the operation; null if there is none.</summary>
    internal static LeaseCall? Of(WriteOperation operation) =>
        operation switch
        {
            WriteOperation.Track track => new Renewal(track.Id, track.Lease, track.OrUpdate ? track.Meta : null)
            {
                IsInvisible = track.IsInvisible,
                KeepsDuration = track.KeepsDuration,
                Since = track.IsInvisible is null ? 0 : track.Since,
            },
            WriteOperation.Renew renew => new Renewal(renew.Id, renew.Lease, renew.Meta)
            {
                IsInvisible = renew.IsInvisible,
                KeepsDuration = renew.KeepsDuration,
                Since = renew.Since,
            },
            WriteOperation.Update update => new Update(update.Id, update.Meta),
            WriteOperation.EndLease or WriteOperation.Untrack => new End(operation.Id),
            _ => null,
        };

    /// <param name="Duration">How long the lease lasts from now on.</param>
    /// <param name="Meta">Null keeps the current meta.</param>
    internal sealed record Renewal(PresenceId Id, TimeSpan Duration, Meta? Meta) : LeaseCall(Id)
    {
        /// <summary>After this time, the sender tracks the lease itself. Null means no deadline.</summary>
        public LeaseStamp? Until { get; init; }

        /// <summary>Null keeps the current visibility.</summary>
        public bool? IsInvisible { get; init; }

        /// <inheritdoc cref="WriteOperation.Track.KeepsDuration"/>
        public bool KeepsDuration { get; init; }

        /// <summary>The new <see cref="Presence.SinceUnixSeconds"/>, if the visibility changes.</summary>
        public long Since { get; init; }
    }

    /// <summary>Sets the meta, and keeps the expiry time.</summary>
    /// <param name="ExpectedRef">The ref that the presence must still have; null for any.</param>
    internal sealed record Update(PresenceId Id, Meta Meta, string? ExpectedRef = null) : LeaseCall(Id);

    internal sealed record End(PresenceId Id) : LeaseCall(Id);
}

/// <summary>Asks a node to act on presences that it holds, regardless of their owners. A late or duplicate call is harmless.</summary>
/// <param name="Text">The reason for <see cref="HolderAction.Remove"/> or <see cref="HolderAction.Disconnect"/>; may be empty.</param>
internal sealed record HolderCall(HolderAction Action, ImmutableArray<PresenceId> Ids, string Text = "")
{
    /// <summary>When the call began. A lease that was renewed later is not removed.</summary>
    internal LeaseStamp Began { get; init; }

    /// <summary>Returns the operations that the holder carries out, one for each id.</summary>
    /// <param name="nextRef">Returns a ref that no presence has yet.</param>
    /// <param name="isLocal">Whether the call began on this node, so that there is no clock error to allow for.</param>
    public ImmutableArray<WriteOperation> ToOperations(Func<string> nextRef, bool isLocal)
    {
        var notAfter = Began + (isLocal ? TimeSpan.Zero : LeaseClock.CallDelayMax);
        return
        [
            .. Ids.Select(id =>
                Action == HolderAction.Refresh
                    ? new WriteOperation.Refresh(id, nextRef())
                    : WriteOperation.EndOf(id, RemovalCause.Removed, Text) with
                    {
                        NotAfter = notAfter,
                    }
            ),
        ];
    }
}

/// <summary>The actions that one node can request from another. The numbers are part of the wire format.</summary>
internal enum HolderAction
{
    /// <summary>Give the presences new refs, so that all subscribers receive an update.</summary>
    Refresh = 0,

    /// <summary>End the presences.</summary>
    Remove = 1,

    /// <summary>End the presences and close the connections that own them.</summary>
    Disconnect = 2,
}
