using System.Text.Json;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>What the server sends about a topic's members.</summary>
internal enum Feed
{
    None,
    List,
}

/// <summary>The latest list of a topic. A snapshot is a complete list, as opposed to a diff.</summary>
internal sealed class TopicMembers(JsonSerializerOptions json, Action listArrived)
{
    private long _outdatedSnapshots;
    private bool _receivesList;

    public RoomState State { get; private set; } = RoomState.Empty;

    public long SnapshotCount { get; private set; }

    public bool IsUpToDate => _receivesList && SnapshotCount > _outdatedSnapshots;

    /// <summary>A join or watch was accepted, so older snapshots are outdated. The new one can arrive before or after the reply.</summary>
    /// <param name="snapshotCount">The value of <see cref="SnapshotCount"/> when the call was sent.</param>
    public void ExpectSnapshotAfter(long snapshotCount) => _outdatedSnapshots = snapshotCount;

    public void Reset() => _receivesList = false;

    public void ApplyState(JsonElement state)
    {
        listArrived();
        (State, _receivesList) = (State.Replace(state, json), true);
        SnapshotCount++;
    }

    public void ApplyDiff(JsonElement diff)
    {
        // A diff without a preceding list belongs to an earlier subscription.
        if (_receivesList)
            State = State.Apply(diff, json);
    }
}
