using System.Text;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Leases;

/// <summary>Asks the holder of one lease to renew it, to update its presence, or to end it. A duplicate call is harmless.</summary>
/// <param name="Id">The presence that the lease owns.</param>
/// <param name="Duration">How long the lease lasts from now on; zero ends it.</param>
/// <param name="Meta">For a renewal, the new meta of the presence; null keeps the current meta.</param>
/// <param name="RenewUntil">For a renewal, its deadline on the lease clock, or null. After it, the sender tracks it itself.</param>
/// <param name="IsUpdate">Whether the call only sets the meta and keeps the lease's expiry time.</param>
/// <remarks>
/// A lease is a presence that expires unless it is renewed, and its holder is the node that tracks it. A node repeats an end that the
/// holder has missed, for example during a partition.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LeaseCall(PresenceId Id, TimeSpan Duration, Meta? Meta, MonotonicTime? RenewUntil = null, bool IsUpdate = false)
{
    // The wire size of field tags, lengths, the duration and the times, rounded up. See the wire schema.
    private const int EncodedOverheadBytes = 64;

    /// <inheritdoc cref="WriteOperation.NotAfter"/>
    internal MonotonicTime NotAfter { get; init; } = MonotonicTime.Never;

    /// <summary>For a renewal, the requested visibility; null keeps the current one.</summary>
    public bool? IsInvisible { get; init; }

    /// <summary>The new <see cref="Presence.SinceUnixSeconds"/>, if the visibility changes.</summary>
    public long Since { get; init; }

    /// <summary>For an update, the ref that the presence must still have; null for any.</summary>
    public string? ExpectedRef { get; init; }

    public bool IsEnd => Duration == TimeSpan.Zero;

    /// <summary>An upper bound of the bytes that this call takes in a message.</summary>
    public int EncodedBytesMax =>
        EncodedOverheadBytes
        + Encoding.UTF8.GetByteCount(Id.Topic)
        + Encoding.UTF8.GetByteCount(Id.Key)
        + Encoding.UTF8.GetByteCount(Id.Owner)
        + (ExpectedRef?.Length ?? 0)
        + (Meta?.Utf8.Length ?? 0);

    /// <summary>Returns the operation that the holder carries out for the call.</summary>
    /// <param name="nextRef">Returns an unused ref, the id of one version of a presence.</param>
    public WriteOperation ToOperation(Func<string> nextRef) =>
        this switch
        {
            { IsUpdate: true } => new WriteOperation.Update(Id, nextRef(), Meta!, ExpectedRef) { NotAfter = NotAfter },
            { IsEnd: false } => new WriteOperation.Renew(Id, nextRef(), Meta, RenewUntil, Duration)
            {
                IsInvisible = IsInvisible,
                Since = Since,
                NotAfter = NotAfter,
            },
            _ => new WriteOperation.EndLease(Id) { NotAfter = NotAfter },
        };

    public static LeaseCall Renewal(PresenceId id, TimeSpan duration, Meta? meta) => new(id, duration, meta);

    public static LeaseCall End(PresenceId id) => new(id, TimeSpan.Zero, Meta: null);

    /// <summary>Returns the call that makes another node carry out the operation; null if there is none.</summary>
    internal static LeaseCall? Of(WriteOperation operation) =>
        operation switch
        {
            WriteOperation.Track track => new(track.Id, track.Lease, track.OrUpdate ? track.Meta : null)
            {
                IsInvisible = track.IsInvisible,
                Since = track.IsInvisible is null ? 0 : track.Since,
            },
            WriteOperation.Renew renew => new(renew.Id, renew.Lease, renew.Meta) { IsInvisible = renew.IsInvisible, Since = renew.Since },

            // An update keeps the expiry, but its call needs a valid duration.
            WriteOperation.Update update => new(update.Id, TimeSpan.FromSeconds(1), update.Meta, IsUpdate: true),
            WriteOperation.EndLease or WriteOperation.Untrack => End(operation.Id),
            _ => null,
        };
}

/// <summary>Asks a node to act on presences that it holds, regardless of their owners. A late or duplicate call is harmless.</summary>
/// <param name="Text">The reason for <see cref="HolderAction.Remove"/> or <see cref="HolderAction.Disconnect"/>; may be empty.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record HolderCall(HolderAction Action, ImmutableArray<PresenceId> Ids, string Text = "")
{
    /// <summary>When the call began, on the lease clock; the default if unknown. A lease that was renewed later is not removed.</summary>
    public MonotonicTime Began { get; init; }

    /// <summary>Returns the operations that the holder carries out, one for each id.</summary>
    /// <param name="nextRef">Returns a ref that no presence has yet.</param>
    /// <param name="isLocal">Whether the call began on this node, so that there is no clock error to allow for.</param>
    public ImmutableArray<WriteOperation> ToOperations(Func<string> nextRef, bool isLocal)
    {
        var notAfter =
            Began == default || Began > LeaseClock.StampMax
                ? MonotonicTime.Never
                : Began + (isLocal ? TimeSpan.Zero : LeaseClock.CallDelayMax);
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
[EditorBrowsable(EditorBrowsableState.Never)]
public enum HolderAction
{
    /// <summary>Give the presences new refs, so that all subscribers receive an update.</summary>
    Refresh = 0,

    /// <summary>End the presences.</summary>
    Remove = 1,

    /// <summary>End the presences and close the connections that own them.</summary>
    Disconnect = 2,
}
