using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Bans;

/// <summary>
/// Asks nodes of release 0.2 to remove outdated bans. Those nodes list a ban as a lease (a presence that expires), and cannot notice that
/// it was lifted or replaced. Each request has a cutoff time, and the node that holds the lease keeps it if it was renewed after that. An
/// unconditional request could remove the user's next ban, whose lease has the same id.
/// </summary>
internal sealed class LegacyBanEnds
{
    // The holder converts the cutoff to its own clock, and errs early by up to a round trip plus clock drift. Without this margin, it would
    // keep a lease that was written just before the cutoff.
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

    // The margin could also cover the lease of a new ban. So add it only after such a ban has had time to arrive here.
    private static LeaseEnd WithMargin(LeaseEnd end, MonotonicTime now) =>
        now - end.At < 2 * Margin ? end : end with { At = end.At + Margin };
}
