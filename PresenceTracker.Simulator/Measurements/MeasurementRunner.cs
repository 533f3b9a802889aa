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
        var places = Partitioner.Create(Enumerable.Range(0, reports.Length).Reverse(), EnumerablePartitionerOptions.NoBuffering);
        Parallel.ForEach(places, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, place =>
        {
            Tell("begins");
            reports[place] = isFull ? measurements[place].RunInFull(Tell) : measurements[place].Run(Tell);
            Tell("done");

            void Tell(string line)
            {
                lock (gate)
                {
                    progress($"{measurements[place].Name}: {line}");
                }
            }
        });
        return [.. reports];
    }
}
