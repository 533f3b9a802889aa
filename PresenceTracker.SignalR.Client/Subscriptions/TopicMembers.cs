using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>What the server sends about a topic's members. Each value includes the information of the ones before it.</summary>
internal enum Feed
{
    None,
    Count,
    List,
}

/// <summary>The latest list or count of a topic. A snapshot is a complete list or a count, as opposed to a diff.</summary>
internal sealed class TopicMembers(JsonSerializerOptions json, Action listArrived)
{
    private long _outdatedSnapshots;

    public RoomState State { get; private set; } = RoomState.Empty;

    /// <summary>The kind of the last snapshot on this connection; <c>None</c> again when the connection has ended.</summary>
    public Feed Received { get; private set; }

    public long SnapshotCount { get; private set; }

    /// <summary>Whether <see cref="State"/> is up to date, and has the information of this feed.</summary>
    public bool Covers(Feed feed) => Received >= feed && SnapshotCount > _outdatedSnapshots;

    /// <summary>A join or watch was accepted, so older snapshots are outdated. The new one can arrive before or after the reply.</summary>
    /// <param name="snapshotCount">The value of <see cref="SnapshotCount"/> when the call was sent.</param>
    public void ExpectSnapshotAfter(long snapshotCount) => _outdatedSnapshots = snapshotCount;

    public void Reset() => Received = Feed.None;

    public void ApplyState(JsonElement state)
    {
        listArrived();
        Replace(Feed.List, State.Replace(state, json));
    }

    public void ApplyCount(JsonElement count) => Replace(Feed.Count, RoomState.Empty with { Count = count.GetProperty("keys").GetInt32() });

    public void ApplyDiff(JsonElement diff)
    {
        // A diff without a preceding list belongs to an earlier subscription.
        if (Received == Feed.List)
            State = State.Apply(diff, json);
    }

    private void Replace(Feed feed, RoomState state)
    {
        (Received, State) = (feed, state);
        SnapshotCount++;
    }
}
