using System.Collections.Immutable;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>A join, update or leave of one of a user's connections in a room.</summary>
/// <param name="Who">The key after the change. It has no metas if it has left.</param>
/// <param name="Meta">The meta that joined or left, or the new meta of an update.</param>
/// <param name="Previous">The old meta of an update; otherwise null.</param>
/// <param name="IsOfKey">True if the key's first connection joined or its last one left, so the user came online or went offline.</param>
public sealed record RoomChange(RoomChangeKind Kind, ListedKey Who, ListedMeta Meta, ListedMeta? Previous, bool IsOfKey)
{
    /// <summary>
    /// Returns the changes between two values of <see cref="PresenceRoom.Keys"/>, for a program that reads the room once per frame.
    /// </summary>
    /// <remarks>It costs nothing if the room has not changed. Otherwise it visits every key.</remarks>
    /// <param name="before">The value of the previous frame. With null, every presence is reported as joined.</param>
    /// <param name="after">The current value.</param>
    public static ImmutableArray<RoomChange> Between(
        ImmutableSortedDictionary<string, ListedKey>? before,
        ImmutableSortedDictionary<string, ListedKey> after
    ) => before == after ? [] : RoomState.Changes(before is null ? RoomState.Empty : new RoomState(before), new RoomState(after));
}

/// <summary>The kind of a <see cref="RoomChange"/>.</summary>
public enum RoomChangeKind
{
    /// <summary>A connection joined.</summary>
    Joined,

    /// <summary>A connection changed its meta.</summary>
    Updated,

    /// <summary>A connection left.</summary>
    Left,
}
