using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// Extends the leave grace when a node shuts down with many clients, because they all rejoin at once. Each node decides from its own list,
/// so nothing is sent. A failed node gets no extension: its clients have been rejoining while the failure was being detected.
/// </summary>
internal static class RejoinGrace
{
    // About half of what a new node absorbs on an overloaded machine, in the deploy benchmark.
    private const int PresencesPerSecond = 250;
    private const int SecondsMax = 30;

    /// <param name="presences">The node's listed presences that have a leave grace and are not leases, in all shards.</param>
    public static MembershipEffect.NodeRemoved AddTo(MembershipEffect.NodeRemoved removed, int presences) =>
        removed.Reason == LeaveReason.NodeLeft
            ? removed with
            {
                ExtraGrace = TimeSpan.FromSeconds(Math.Min(SecondsMax, presences / PresencesPerSecond)),
            }
            : removed;
}
