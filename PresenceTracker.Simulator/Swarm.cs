using System.Collections.Concurrent;

namespace PresenceTracker.Simulator;

/// <summary>Runs seeds in parallel, one per CPU core. The runs share no state, so each stays deterministic.</summary>
internal static class Swarm
{
    /// <param name="run">Runs one seed. It is called concurrently.</param>
    /// <param name="from">The first seed.</param>
    /// <param name="ended">Receives each report as its run ends. Calls never overlap.</param>
    public static void Run(Func<ulong, RunReport> run, ulong from, int count, Action<RunReport> ended)
    {
        var gate = new Lock();
        var seeds = Partitioner.Create(
            Enumerable.Range(0, count).Select(index => from + (ulong)index),
            EnumerablePartitionerOptions.NoBuffering
        );
        Parallel.ForEach(seeds, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            var report = run(seed);
            lock (gate)
            {
                ended(report);
            }
        });
    }
}
