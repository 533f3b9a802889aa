using System.Runtime.CompilerServices;
using PresenceTracker.SignalR.Phoenix;

namespace PresenceTracker.SignalR.Http.Streams;

/// <summary>
/// Accounts once for the memory of a diff that is queued for any number of <see cref="ClusterEventStream"/> clients. Thread-safe.
/// </summary>
internal sealed class SharedDiff(long encodedBytes) : SharedPayload((2 * encodedBytes) + OverheadBytes)
{
    // A diff references two versions of the topic's immutable tree. This estimates the tree nodes that it keeps alive.
    private const int OverheadBytes = 512;

    private static readonly ConditionalWeakTable<TopicDiff, SharedDiff> Known = [];

    public static SharedDiff Of(TopicDiff diff) =>
        Known.GetValue(diff, static diff => new SharedDiff(PhoenixJson.EstimateBytes(diff.Events.Select(change => change.Presence))));
}
