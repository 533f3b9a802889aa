using System.Globalization;

namespace PresenceTracker.Tests.Simulator;

/// <summary>Runs a random test for consecutive seeds, and prints the replay command if one fails.</summary>
internal static class SeededRuns
{
    /// <param name="variablePrefix">PREFIX_RUNS sets the number of runs. PRESENCE_SEED sets the first seed (default 1).</param>
    /// <param name="requiredCoverage">Situations that at least half of the runs must cover, unless a seed is set.</param>
    /// <param name="run">Runs one seed, and returns the situations that it covered.</param>
    /// <param name="runsByDefault">The number of runs if neither variable is set.</param>
    /// <returns>The number of runs per situation and in total, or null if a seed is set.</returns>
    public static (IReadOnlyDictionary<string, int> Coverage, int Runs)? Play(
        ITestOutputHelper output,
        string variablePrefix,
        string test,
        IEnumerable<string> requiredCoverage,
        Func<ulong, IEnumerable<string>> run,
        int runsByDefault = 100
    )
    {
        var replayed = ReplaySeed.Number;
        var first = (ulong)(replayed ?? 1);
        var runsText = Environment.GetEnvironmentVariable($"{variablePrefix}_RUNS")
            ?? (replayed is null ? $"{Suite.SampleSize(runsByDefault)}" : "1");
        var runs = int.Parse(runsText, CultureInfo.InvariantCulture);
        var coverage = new SortedDictionary<string, int>(StringComparer.Ordinal);
        for (var seed = first; seed < first + (ulong)runs; seed++)
        {
            try
            {
                foreach (var name in run(seed))
                {
                    coverage[name] = coverage.GetValueOrDefault(name) + 1;
                }
            }
            catch
            {
                output.WriteLine(ReplaySeed.Command(seed, test));
                throw;
            }
        }

        output.WriteLine(string.Join(", ", coverage.Select(entry => $"{entry.Key}: {entry.Value} of {runs} runs")));
        if (replayed is not null)
        {
            return null;
        }

        Assert.All(requiredCoverage, name => Assert.InRange(coverage.GetValueOrDefault(name), runs / 2, runs));
        return (coverage, runs);
    }
}
