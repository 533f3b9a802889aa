namespace PresenceTracker.Simulator.Checkers;

/// <summary>From the deadline on, the receiver has exactly the listed keys online, and no reporter owes it anything.</summary>
internal sealed class ReceiverChecker(RecoveryDeadline deadline, OutsiderReports outsiders) : Checker
{
    // Leases and leave graces still end after the last fault, so a check can find one event in flight. Two in a row cannot.
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private List<string> _wereWrong = [];
    private List<SimulatedNode> _wereOwing = [];
    private MonotonicTime _heldAt;

    public override string Rule => "the receiver's view equals the list";

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (cluster.Options.Reporting is not { } options || !deadline.IsDue(cluster, within: CheckInterval))
        {
            (_wereWrong, _wereOwing) = ([], []);
            return;
        }

        var wrong = WrongKeys(cluster);
        var owing = cluster.Running.Where(node => node.Reporter!.Core is not { OwesReports: false }).ToList();
        if (deadline.IsDue(cluster))
        {
            wrong.Intersect(_wereWrong).ToList().ForEach(name => RequireOutsider(cluster, name));
            if (owing.Intersect(_wereOwing).FirstOrDefault() is { } busy)
                throw Violation($"{busy} is still reporting after {deadline.At}");
        }

        (_wereWrong, _wereOwing) = (wrong, owing);

        // The receiver does not notice the rounds of the reporters, but they must end too. Without pushes, each takes several digests.
        var idleWithin = options.SettleTime * (cluster.Options.Gossip.PushEnabled ? 3 : 12);
        if (Convergence.HeldPresence(cluster) is not null)
            _heldAt = cluster.Events.Now;
        var lastChange = _heldAt > deadline.At ? _heldAt : deadline.At;
        if (cluster.Events.Now > lastChange + idleWithin && cluster.Running.FirstOrDefault(node => !node.Reporter!.IsIdle) is { } waiting)
            throw Violation($"{waiting} is still waiting for the other reporters {idleWithin} after {lastChange}");
    }

    public override void IdleBegan(SimulatedCluster cluster)
    {
        if (cluster.Options.Reporting is null)
            return;

        foreach (var name in WrongKeys(cluster))
        {
            RequireOutsider(cluster, name);
            cluster.Coverage.Add("receiver wrong: report from outside the cluster, stored after its last reset");
        }

        if (!cluster.Options.ClockSkews.IsEmpty)
            cluster.Coverage.Add("receiver compared with skewed clocks");
        cluster.Coverage.Add(
            !deadline.IsExtended ? "receiver compared from 30 s after the last fault" : "receiver compared from 10 s after the last verdict"
        );
    }

    /// <summary>
    /// The node that holds a presence decides whether it exists. A presence of an ended node may be listed on some nodes only, until its
    /// leave grace ends there, so the receiver may have it or not.
    /// </summary>
    private static List<string> WrongKeys(SimulatedCluster cluster)
    {
        var nodes = cluster.Running.ToList();
        var held = nodes.SelectMany(node => KeysOn(node, holder => holder == node.ProcessId)).ToList();
        var outliving = nodes.ConvertAll(node => KeysOn(node, holder => !nodes.Exists(other => other.ProcessId == holder)).ToList());
        var required = held.Concat(outliving[0].Where(name => outliving.TrueForAll(keys => keys.Contains(name))));
        var online = cluster.Receiver.Fold.Online.ToList();
        return [.. required.Except(online), .. online.Except(held).Except(outliving.SelectMany(keys => keys))];
    }

    private static IEnumerable<string> KeysOn(SimulatedNode node, Func<ulong, bool> isHolder) =>
        from presence in node.Reporter!.Presences
        where isHolder(presence.Node.Incarnation.ProcessId)
        select ReceiverState.NameOf(presence.Topic, presence.Key);

    private void RequireOutsider(SimulatedCluster cluster, string name)
    {
        var last = cluster.Receiver.LastReportOf(name);
        if (last is not null && outsiders.Contains(last))
            return;

        var state = cluster.Receiver.Fold.Online.Contains(name) ? "online" : "offline";
        var source = last is null ? "nobody" : $"{last.From} by {last.Event?.Change.Id ?? "a reset"} at {last.At}";
        throw Violation($"{name} is {state} at the receiver, as reported by {source}");
    }
}
