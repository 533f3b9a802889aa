using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Asks nodes of release 0.2 to end the leases that list outdated bans. Those nodes have no ban table, so they cannot notice that
/// themselves. A request spares a lease that a newer ban has renewed. An ordinary end would also be applied to the lease of the next ban.
/// </summary>
internal sealed class LegacyBanEnds
{
    // A lease's holder estimates the time of a lease end too early, by up to a round trip plus clock drift. Without this margin, it would
    // keep a lease that was written just before the end.
    private static readonly TimeSpan Margin = TimeSpan.FromMilliseconds(250);

    private readonly List<(NodeId Holder, LeaseEnd End)> _queued = [];

    public void Add(Presence lease, MonotonicTime decidedAt) => _queued.Add((lease.Node, new LeaseEnd(lease.Id, decidedAt)));

    public void Send(IPartContext context)
    {
        foreach (var ends in _queued.GroupBy(entry => entry.Holder, entry => WithMargin(entry.End, context.Now)))
        {
            context.Tell(Part.Leases, new LeaseInput.ResendLeaseEnds(ends.Key, [.. ends]));
        }

        _queued.Clear();
    }

    // Add the margin only after a delay, so that a new ban that was written within the margin has had time to arrive here.
    private static LeaseEnd WithMargin(LeaseEnd end, MonotonicTime now) =>
        now - end.At < 2 * Margin ? end : end with { At = end.At + Margin };
}
