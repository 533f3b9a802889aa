using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Handovers;

/// <summary>
/// Makes a shard hand its leases over, now and for as long as it runs. A repeated request waits for the leases that were tracked since.
/// </summary>
/// <param name="Nodes">Returns the current <see cref="NodeDirectory.Nodes"/>.</param>
/// <param name="Complete">
/// Called when the node may withdraw or leave, with the number of leases that no peer has confirmed. That is 0 if no peer stays that could
/// have taken them.
/// </param>
internal sealed record LeaseHandoverRequested(Func<IEnumerable<(NodeRecord Record, MemberState State)>> Nodes, Action<int> Complete)
    : IPartMessage
{
    /// <summary>The default for the longest time until the request completes.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(8);

    internal TimeSpan TimeLimit { get; init; } = Timeout;
}
