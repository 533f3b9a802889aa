namespace PresenceTracker.Simulator.Checkers;

/// <summary>However long the receiver is down, a reporter's memory stays within its limits.</summary>
internal sealed class BacklogChecker : Checker
{
    // Room for the net change of each topic, which a full backlog still keeps.
    private const int ExtraBytesMax = 8 * 1024;

    public override string Rule => "the memory of a reporter is bounded";

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (cluster.Options.Reporting is not { BytesMax: var limit })
            return;

        foreach (var node in cluster.Running)
        {
            // A backlog that is not full yet accepts one diff, one correction, or one reporter's standby copies. Each is within the limit.
            if (node.Reporter!.Core is { } core && (core.BacklogBytes > (2 * limit) + ExtraBytesMax || core.RememberedBytes > 2 * limit))
            {
                throw Violation($"{node} queues {core.BacklogBytes} B and remembers {core.RememberedBytes} B, with a limit of {limit} B");
            }
        }
    }
}
