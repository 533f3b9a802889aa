namespace PresenceTracker.Simulator.Reports;

/// <summary>The result of one run.</summary>
/// <param name="Failure">A description of the failure, or null if the run passed.</param>
/// <param name="FoundBy">The name of the checker or exception type that ended the run.</param>
/// <param name="ConvergedAfter">The time from the last fault to convergence, or null if the nodes did not converge.</param>
/// <param name="NodeTime">The simulated time, summed over all processes.</param>
/// <param name="TraceHash">The hash of the trace, if tracing was enabled.</param>
internal sealed record RunReport(
    SwarmOptions Options,
    string? Failure,
    string? FoundBy,
    TimeSpan? ConvergedAfter,
    TimeSpan NodeTime,
    long Events,
    CoverageCounters Coverage,
    ulong TraceHash
)
{
    public bool HasPassed => Failure is null;

    /// <summary>The simulator subcommand that replays this kind of run.</summary>
    public string Replay { get; init; } = "replay";

    /// <summary>The complete command line that replays this run.</summary>
    public string ReplayLine => $"dotnet run --project PresenceTracker.Simulator -c Release -- {Replay} --seed {Options.Seed} --trace";

    public static RunReport Of(SimulatedCluster cluster, RunFailure? failure, TimeSpan nodeTime, TimeSpan? convergedAfter = null) =>
        new(
            cluster.Options,
            failure?.Message,
            failure?.FoundBy,
            convergedAfter,
            nodeTime,
            cluster.Events.HandledCount,
            cluster.Coverage,
            cluster.Trace.Hash
        );
}

/// <summary>The reason why a run failed.</summary>
/// <param name="FoundBy">The name of the checker, rule or exception type.</param>
internal sealed record RunFailure(string Message, string FoundBy)
{
    /// <summary>Starts the message with the scenario that failed.</summary>
    public RunFailure In(string scenario) => this with { Message = $"{scenario}: {Message}" };

    /// <summary>Runs the action, and returns its failure, or null if it succeeds.</summary>
    public static RunFailure? Of(Action run)
    {
        try
        {
            run();
            return null;
        }
        catch (CheckFailedException violation)
        {
            return new RunFailure(violation.Message, violation.FoundBy);
        }
        catch (Exception thrown) when (thrown is not OutOfMemoryException)
        {
            // A bug in the protocol or in the simulator. Report it like a violation, so that its seed can be replayed.
            return new RunFailure(thrown.ToString(), thrown.GetType().Name);
        }
    }
}
