namespace PresenceTracker.Tests.Library.Actors;

/// <summary>Invalid messages that make a shard crash.</summary>
internal static class Crash
{
    /// <summary>A replication message without a payload.</summary>
    public static object Delivery => new GossipEffect.DeliverChanges(null!, null!, PushNumber: 0);

    /// <summary>A track request with a null topic, which bypasses validation.</summary>
    public static WaitingTrack Command(TaskCompletionSource<TrackResult> completion) => new(null!, ["key"], completion);

    public static TaskCompletionSource<TrackResult> NewCompletion() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>Tracks keys in a topic for the connection c1.</summary>
/// <param name="completion">Completes with the first key's result, or fails with the request's error.</param>
internal sealed class WaitingTrack(string topic, IEnumerable<string> keys, TaskCompletionSource<TrackResult> completion)
    : ShardRequest(
        [
            .. keys.Select(key => new WriteOperation.Track(
                new PresenceId(topic, key, "connection:c1"),
                $"ref of {key}",
                Meta.Empty,
                TimeSpan.Zero,
                OrUpdate: false
            )),
        ],
        mayBeRejected: true
    )
{
    public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) => completion.TrySetResult(results[0].Result);

    public override void Fail(RequestFault fault, IPartContext context) => completion.TrySetException(fault.ToException()!);
}
