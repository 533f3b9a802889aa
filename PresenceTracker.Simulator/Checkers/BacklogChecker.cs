namespace PresenceTracker.Simulator.Checkers;

/// <summary>However long the receiver is down, a reporter's memory stays within its limits.</summary>
internal sealed class BacklogChecker : Checker
{
    // Room for the net change of each topic, which a full backlog still keeps.
    private const int ExtraBytesMax = 8 * 1024;

    // More than any event of the workload.
    private const int EventBytesMax = 1024;

    public override string Rule => "the memory of a reporter is bounded";

    public override void TimePassed(SimulatedCluster cluster)
    {
        if (cluster.Options.Reporting is not { BytesMax: var limit } options)
            return;

        foreach (var node in cluster.Running)
        {
            if (node.Reporter!.Core is not { } core)
                continue;

            // A backlog that is not full yet accepts one diff, one correction, or one reporter's standby copies. Each is within the limit.
            var queued = core.BacklogBytes - core.WaitingBytes;
            if (queued > (2 * limit) + ExtraBytesMax || core.RememberedBytes > 2 * limit)
                throw Violation($"{node} queues {queued} B and remembers {core.RememberedBytes} B, with a limit of {limit} B");

            // The batch of each shard can still fail after the limit was reached.
            if (core.WaitingBytes > options.WaitingBytesMax + (options.ShardCount * ReportingOptions.BatchMax * EventBytesMax))
                throw Violation($"{node} has {core.WaitingBytes} B waiting for retries, with a limit of {options.WaitingBytesMax} B");
        }
    }
}
