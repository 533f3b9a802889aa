using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using CsCheck;

namespace PresenceTracker.Tests;

/// <summary>
/// Runs CsCheck properties over the same cases every time, so that an unrelated change cannot fail by chance. CsCheck's own
/// <c>Sample</c> seeds only its first case. Set <c>CsCheck_Iter=N</c> to explore fresh cases, or <c>PRESENCE_SEED</c> to replay one.
/// </summary>
internal static partial class SeededProperties
{
    private const int ShrinkAttempts = 1_000;

    private static readonly bool IsExploring = Environment.GetEnvironmentVariable("CsCheck_Iter") is not null;

    /// <param name="test">A part of the test's full name, for the replay command.</param>
    public static void ForAll<T>(this Gen<T> cases, Action<T> assert, long iter = 100, [CallerMemberName] string test = "")
    {
        try
        {
            if (IsExploring)
                cases.Sample(assert, seed: ReplaySeed.OfProperty);
            else if (ReplaySeed.OfProperty is { } seed)
                cases.Sample(assert, seed: seed, iter: 1);
            else
                RunFixedCases(cases, assert, iter);
        }
        catch (CsCheckException failure) when (ReplayHint().Match(failure.Message) is { Success: true } hint)
        {
            var details = failure.Message.Remove(hint.Index, hint.Length);
            throw new CsCheckException($"{ReplaySeed.Command(hint.Groups[1].Value, test)}\n{details}", failure.InnerException);
        }
    }

    private static void RunFixedCases<T>(Gen<T> cases, Action<T> assert, long count)
    {
        var random = new PCG(stream: 1, seed: 1);
        for (var i = 0; i < count; i++)
        {
            var seed = random.ToString();
            var value = cases.Generate(random, null, out _);
            try
            {
                assert(value);
            }
            catch
            {
                // CsCheck repeats the failure, shrinks it, and throws with the seed that replays it.
                cases.Sample(assert, seed: seed, iter: ShrinkAttempts);
                throw;
            }
        }
    }

    // CsCheck's own hint names a variable that the fixed cases ignore.
    [GeneratedRegex("""Set seed: "([^"]+)"[^(\n]*""", RegexOptions.IgnoreCase)]
    private static partial Regex ReplayHint();
}
