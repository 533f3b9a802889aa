namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that after the recovery deadline, every node has the moderator's latest decision for each key and topic. A decision may be lost
/// only if every node that had it has stopped. Even with wrong wall clocks, a decision must win over those that its node had seen.
/// </summary>
internal sealed class BanChecker(RecoveryDeadline deadline) : Checker
{
    private int _sentBeforeIdle;

    public override string Rule => "every node has the moderator's latest decision";

    public override void IdleBegan(SimulatedCluster cluster) => _sentBeforeIdle = cluster.Running.Sum(node => node.Bans.SentCount);

    public override void IdleEnded(SimulatedCluster cluster)
    {
        var nodes = cluster.Running.ToList();
        if (nodes.Sum(node => node.Bans.SentCount) != _sentBeforeIdle)
            throw Violation("nodes exchange bans although nothing changes");

        RequireLatestDecisions(cluster);
    }

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (deadline.IsDue(cluster))
            RequireLatestDecisions(cluster);
    }

    private void RequireLatestDecisions(SimulatedCluster cluster)
    {
        var nodes = cluster.Running.ToList();
        foreach (var register in cluster.BanModerator.Decisions.GroupBy(decision => decision.Key))
        {
            var decisions = register.ToList();
            var surviving = decisions.FindAll(decision => nodes.Exists(node => node.Bans.HasHeld(decision)));
            foreach (var node in nodes)
            {
                var (value, first) = (node.Bans[register.Key], nodes[0].Bans[register.Key]);
                if (value != first)
                    throw Violation($"for {register.Key}, {node} has {value} and {nodes[0]} has {first}");

                var held = decisions.Find(decision => decision.Reason == value.Reason && decision.Until == value.Until);
                var later = surviving.FindLast(decision =>
                    held is null || decision.Follows(held) || (cluster.Options.HasTrueWallClocks && decision.MadeAt > held.MadeAt)
                );
                if (later is not null)
                    throw Violation($"for {register.Key}, {node} has {held?.ToString() ?? "nothing"} instead of {later}");
            }
        }
    }
}
