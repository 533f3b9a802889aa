using Akka.Event;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Diagnostics;

/// <summary>Logs which nodes join and leave. It uses its own log category, so that these entries can be read separately.</summary>
internal sealed class MembershipLog(ActorSystem system)
{
    // A sender can claim any address, so the number of remembered addresses is limited.
    private const int OutsidersMax = 1_000;

    // A legitimate node can be rejected for this long: members learn of it at different times, and a restarted node is admitted only after
    // its previous process has been removed.
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(30);

    private readonly ILogger _log = Logging.GetLogger(system, typeof(MembershipLog)).AsLogger();

    // When each node outside the cluster first contacted this one. TimeSpan.MaxValue once the warning has been logged.
    private readonly Dictionary<string, TimeSpan> _outsiders = new(StringComparer.Ordinal);

    /// <summary>Warns once about each node that keeps contacting this one but is not a member of its Akka.Cluster.</summary>
    public void Write(MembershipViolation violation)
    {
        if (violation is not { Kind: MembershipViolationKind.OutsideCluster, Address: { } address })
            return;

        var now = system.Scheduler.MonotonicClock;
        if (!_outsiders.TryGetValue(address, out var since))
        {
            if (_outsiders.Count < OutsidersMax)
                _outsiders[address] = now;
        }
        else if (now - since >= WarningDelay)
        {
            _outsiders[address] = TimeSpan.MaxValue;
            _log.PeerOutsideCluster(address);
        }
    }

    /// <summary>Forgets the earlier rejections of nodes that are now peers.</summary>
    public void OnAdmitted(IEnumerable<string> addresses)
    {
        foreach (var address in addresses)
        {
            _outsiders.Remove(address);
        }
    }

    public void Write(MembershipEffect effect)
    {
        switch (effect)
        {
            case MembershipEffect.NodeUp(var up):
                _log.PeerUp(up.Node.Address);
                break;
            case MembershipEffect.NodeDown(var node):
                _log.PeerDown(node.Address);
                break;
            case MembershipEffect.NodeReturned(var returned):
                _log.PeerReturned(returned.Node.Address);
                break;
            case MembershipEffect.NodeRemoved(var node, LeaveReason.NodeLeft):
                _log.PeerLeft(node.Address);
                break;
            case MembershipEffect.NodeRemoved(var node, _):
                _log.PeerRemoved(node.Address);
                break;
        }
    }
}
