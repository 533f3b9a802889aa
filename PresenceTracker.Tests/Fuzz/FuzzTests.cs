using System.Globalization;

namespace PresenceTracker.Tests.Fuzz;

/// <summary>
/// Feeds mutated input to every decoder of untrusted data. Each must accept it or reject it with its documented exception, within an
/// allocation budget. Set <c>PRESENCE_FUZZ_INPUTS</c> for a longer run. A failure prints the command that replays it.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class FuzzTests(ITestOutputHelper output)
{
    private const int DefaultInputs = 100_000;

    private static readonly long Inputs = Number("PRESENCE_FUZZ_INPUTS") ?? Suite.SampleSize(DefaultInputs);
    private static readonly ulong FirstSeed = (ulong)(ReplaySeed.Number ?? 1);

    [Fact]
    public void Every_decoder_accepts_or_cleanly_rejects_mutated_input()
    {
        using var wire = new WireTargets();
        List<FuzzTarget> targets = [.. wire.All, .. new EdgeTargets().All];
        var inputsPerTarget = (Inputs + targets.Count - 1) / targets.Count;
        var faults = new List<string>();
        var watch = Stopwatch.StartNew();
        foreach (var target in targets)
        {
            var started = watch.Elapsed;
            if (FuzzRun.FindFailure(target, FirstSeed, inputsPerTarget) is { } fault)
            {
                faults.Add(fault);
            }

            output.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{target.Name}: {inputsPerTarget / (watch.Elapsed - started).TotalSeconds:N0} inputs/s"
                )
            );
        }

        output.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"[figure] fuzz: {inputsPerTarget * targets.Count} inputs to {targets.Count} decoders in {watch.Elapsed.TotalSeconds:F1} s"
            )
        );
        Assert.True(faults.Count == 0, string.Join("\n\n", faults));
    }

    private static long? Number(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { } text ? long.Parse(text, CultureInfo.InvariantCulture) : null;
}
