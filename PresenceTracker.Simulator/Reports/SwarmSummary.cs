using System.Globalization;

namespace PresenceTracker.Simulator.Reports;

/// <summary>What came of many runs.</summary>
/// <param name="faults">The names of the kinds of faults that can befall them.</param>
/// <param name="convergenceMax">So soon after the last fault 99 of 100 runs must list the same.</param>
internal sealed class SwarmSummary(IReadOnlyList<string> faults, TimeSpan convergenceMax)
{
    // In so many each kind of fault comes up many times, and one slow run in a hundred is no accident.
    private const int RunsEnough = 300;

    private readonly Marks _marks = new();
    private readonly List<(TimeSpan After, ulong Seed)> _convergence = [];
    private TimeSpan _nodeTime;
    private long _events;

    /// <summary>Of runs of <see cref="Simulation"/>.</summary>
    public static SwarmSummary OfSimulations() => new(Enum.GetNames<FaultKind>(), TimeSpan.FromSeconds(15));

    /// <summary>Of runs of <see cref="ClientSimulation"/>.</summary>
    public static SwarmSummary OfClientSimulations() => new(Enum.GetNames<DisturbanceKind>(), TimeSpan.FromSeconds(20));

    public int Runs { get; private set; }

    public int Failed { get; private set; }

    /// <summary>The kinds of faults that did nothing in any run.</summary>
    public IReadOnlyList<string> Missed => [.. faults.Where(fault => _marks.Of(fault) == 0)];

    /// <summary>Whether 99 of 100 runs listed the same soon after the last fault.</summary>
    public bool IsSoonEqual =>
        _convergence.Count == 0 || _convergence.Order().ElementAt((int)((_convergence.Count - 1) * 0.99)).After <= convergenceMax;

    /// <summary>Whether every run passed and, if there were enough of them, every kind of fault was hit and most were soon equal.</summary>
    public bool HasPassed => Failed == 0 && (Runs < RunsEnough || (Missed.Count == 0 && IsSoonEqual));

    public void Add(RunReport report)
    {
        Runs++;
        Failed += report.HasPassed ? 0 : 1;
        _marks.Add(report.Marks);
        _nodeTime += report.NodeTime;
        _events += report.Events;
        if (report.ConvergedAfter is { } after)
        {
            _convergence.Add((after, report.Options.Seed));
        }
    }

    public void Write(TextWriter output, TimeSpan took)
    {
        foreach (var fault in faults)
        {
            output.WriteLine(Row(_marks.Of(fault), fault));
        }

        foreach (var (what, count) in _marks.Counts.Where(entry => !faults.Contains(entry.Key)))
        {
            output.WriteLine(Row(count, what));
        }

        _convergence.Sort();
        if (_convergence.Count > 0)
        {
            output.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"convergence after the last fault: median {At(0.5):f2} s, p99 {At(0.99):f2} s, max {At(1):f2} s with "
                        + $"seed {_convergence[^1].Seed}"
                )
            );
        }

        if (!IsSoonEqual)
        {
            output.WriteLine($"Fewer than 99% of the runs converged within {convergenceMax.TotalSeconds} s");
        }

        if (Missed.Count > 0)
        {
            output.WriteLine($"faults that never occurred: {string.Join(", ", Missed)}");
        }

        output.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Runs} seeds, {Failed} failed, {_nodeTime.TotalHours:f1} node-hours, {_events} events, {took.TotalSeconds:f1} s"
            )
        );
    }

    private static string Row(long count, string what) => string.Create(CultureInfo.InvariantCulture, $"{count, 12} {what}");

    private double At(double share) => _convergence[(int)((_convergence.Count - 1) * share)].After.TotalSeconds;
}
