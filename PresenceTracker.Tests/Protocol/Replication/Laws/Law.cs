using System.Globalization;
using System.Runtime.CompilerServices;
using CsCheck;

namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// Runs a property-based test (a law) on random cases. On failure, it prints the command that replays the shrunk case. On success, it
/// prints how often each required <see cref="LawCoverage"/> occurred, and still fails if one was too rare.
/// </summary>
internal static class Law
{
    private const double ShareMin = 0.05;

    private static readonly int CasesDefault = Suite.SampleSize(3_000);

    public static void Check<T>(
        ITestOutputHelper output,
        string suite,
        Gen<T> cases,
        LawCoverage required,
        Func<T, LawCoverage> run,
        [CallerMemberName] string law = ""
    )
    {
        var seed = ReplaySeed.OfProperty;
        var count = seed is not null ? 1 : CasesOf(Environment.GetEnvironmentVariable("PRESENCE_LAW_CASES"));
        var classes = Enum.GetValues<LawCoverage>().Where(item => required.HasFlag(item) && int.PopCount((int)item) == 1).ToArray();
        var seen = new int[classes.Length];
        var watch = Stopwatch.StartNew();
        cases.ForAll(Run, count, $"{suite}.{law}");

        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{law}: {count:N0} cases in {watch.Elapsed.TotalSeconds:F1} s"));
        var shares = classes.Zip(seen, (item, times) => (Class: item, Share: (double)times / count)).ToList();
        foreach (var (item, share) in shares)
        {
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {item, -14} {share, 6:P1} of cases"));
        }

        // A replay is a single case, which has no distribution to check.
        if (seed is null)
        {
            Assert.DoesNotContain(shares, share => share.Share < ShareMin);
        }

        void Run(T item)
        {
            var covered = run(item);
            for (var i = 0; i < classes.Length; i++)
            {
                if (covered.HasFlag(classes[i]))
                    Interlocked.Increment(ref seen[i]);
            }
        }
    }

    private static int CasesOf(string? setting) => setting is null ? CasesDefault : int.Parse(setting, CultureInfo.InvariantCulture);
}
