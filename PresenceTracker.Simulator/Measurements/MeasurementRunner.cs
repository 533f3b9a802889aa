using System.Collections.Concurrent;

namespace PresenceTracker.Simulator.Measurements;

/// <summary>Runs measurements in parallel, one per CPU core. They share no state, so this does not change their results.</summary>
internal static class MeasurementRunner
{
    /// <param name="isFull">Whether to run all cases instead of the default subset.</param>
    /// <param name="progress">Receives a line for each completed step. Calls never overlap.</param>
    /// <returns>The reports, in the order of the measurements.</returns>
    public static ImmutableArray<MeasurementReport> Run(IReadOnlyList<Measurement> measurements, bool isFull, Action<string> progress)
    {
        var reports = new MeasurementReport[measurements.Count];
        var gate = new Lock();

        // Start with the last measurement, which is by far the slowest.
        var indexes = Partitioner.Create(Enumerable.Range(0, reports.Length).Reverse(), EnumerablePartitionerOptions.NoBuffering);
        Parallel.ForEach(indexes, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, index =>
        {
            Report("begins");
            reports[index] = isFull ? measurements[index].RunInFull(Report) : measurements[index].Run(Report);
            Report("done");

            void Report(string line)
            {
                lock (gate)
                {
                    progress($"{measurements[index].Name}: {line}");
                }
            }
        });
        return [.. reports];
    }
}
