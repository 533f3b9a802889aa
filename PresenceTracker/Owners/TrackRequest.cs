using PresenceTracker.Owners;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker;

/// <summary>One presence in a batch of presences to track.</summary>
/// <param name="LeaveGrace">
/// How long the presence stays listed after its connection or its node is lost; null for the default of the owner's kind.
/// </param>
public sealed record TrackRequest(string Topic, string Key, Owner Owner, Meta Meta, TimeSpan? LeaveGrace = null)
{
    /// <summary>
    /// True makes the presence invisible, so that it appears offline, and false makes it visible. With null, the default, an existing
    /// presence keeps its visibility and a new one is visible.
    /// </summary>
    public bool? IsInvisible { get; init; }

    /// <summary>Whether an existing presence keeps its meta, even in a call that tracks or updates.</summary>
    internal bool KeepsMeta { get; init; }

    /// <summary>Which connection of a client with an ID tracks the presence. If the owner has a login, its value is used instead.</summary>
    internal ClientAttempt Attempt { get; init; }

    /// <inheritdoc cref="Presence.Place"/>
    internal RoomPlace Place { get; init; }

    /// <inheritdoc cref="Protocol.Replication.WriteOperation.Track.CanFailOver"/>
    internal bool CanFailOver { get; init; }
}
