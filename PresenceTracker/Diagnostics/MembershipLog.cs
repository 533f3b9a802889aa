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

    // A rejected node retries every second, so each interval has one warning for each such node, and only for this many.
    private const int MismatchesMax = 20;
    private static readonly TimeSpan MismatchInterval = TimeSpan.FromMinutes(10);

    private readonly ILogger _log = Logging.GetLogger(system, typeof(MembershipLog)).AsLogger();

    // When each node outside the cluster first contacted this one. TimeSpan.MaxValue once the warning has been logged.
    private readonly Dictionary<string, TimeSpan> _outsiders = new(StringComparer.Ordinal);

    private readonly HashSet<(string Address, MembershipViolationKind Kind)> _mismatches = [];
    private TimeSpan _mismatchesSince;

    /// <summary>Warns about a node that cannot be a peer. Other violations are only counted.</summary>
    public void Write(MembershipViolation violation)
    {
        if (violation.Address is not { } address)
            return;

        switch (violation.Kind)
        {
            case MembershipViolationKind.OutsideCluster:
                WriteOutsider(address);
                break;
            case MembershipViolationKind.UnsupportedRelease when IsNewMismatch(address, violation.Kind):
                _log.PeerReleaseUnsupported(LogText.Escape(address), ReleaseNumber.Unsupported, ReleaseNumber.Advice);
                break;
            case MembershipViolationKind.OtherProtocolVersion
            or MembershipViolationKind.OtherClusterName
            or MembershipViolationKind.OtherToken
            or MembershipViolationKind.OtherShardCount
            or MembershipViolationKind.RefusedWhileRunning when IsNewMismatch(address, violation.Kind):
                _log.PeerSettingDiffers(LogText.Escape(address), LogText.Escape(violation.Detail));
                break;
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

    private bool IsNewMismatch(string address, MembershipViolationKind kind)
    {
        var now = system.Scheduler.MonotonicClock;
        if (_mismatches.Count == 0 || now - _mismatchesSince >= MismatchInterval)
        {
            _mismatches.Clear();
            _mismatchesSince = now;
        }

        return _mismatches.Count < MismatchesMax && _mismatches.Add((address, kind));
    }

    // Warns once about each node that keeps contacting this one but is not a member of its Akka.Cluster.
    private void WriteOutsider(string address)
    {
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
}
