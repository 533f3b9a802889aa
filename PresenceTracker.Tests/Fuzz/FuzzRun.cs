using System.Globalization;

namespace PresenceTracker.Tests.Fuzz;

/// <summary>Runs a decoder on the inputs from a range of seeds, in parallel.</summary>
internal static class FuzzRun
{
    // The allocation budget of an input: a base for one exception with its stack trace, plus an amount per input byte.
    private const long BaseBytesMax = 64 * 1024;
    private const long BytesPerByteMax = 40;
    private const int TriesMax = 5;

    /// <returns>The description of a failing input, or null if all pass.</returns>
    public static string? FindFailure(FuzzTarget target, ulong firstSeed, long inputs)
    {
        string? failure = null;
        Parallel.For(0, inputs, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, (i, run) =>
        {
            if (FindFailure(target, firstSeed + (ulong)i) is not { } fault)
                return;

            Interlocked.CompareExchange(ref failure, fault, null);
            run.Stop();
        });
        return failure;
    }

    /// <summary>Runs a decoder, and ignores the exception with which it rejects invalid input.</summary>
    public static void AcceptOrReject<TRejection>(Action decode)
        where TRejection : Exception
    {
        try
        {
            decode();
        }
        catch (TRejection)
        {
            // A clean rejection is a valid outcome.
        }
    }

    private static string? FindFailure(FuzzTarget target, ulong seed)
    {
        var input = target.Input(new Prng(seed));
        var budget = Math.Min(target.AllocatedBytesMax, BaseBytesMax + (BytesPerByteMax * input.Length));
        try
        {
            var allocated = AllocatedBy(target, input);
            for (var tries = 1; allocated > budget && tries < TriesMax; tries++)
            {
                // Measure again, because the first run may have filled pools and caches. The input's own cost recurs on every run.
                allocated = AllocatedBy(target, input);
            }

            return allocated <= budget ? null : Describe(target, seed, input, $"{allocated} bytes were allocated, more than {budget}");
        }
#pragma warning disable CA1031 // Any exception is a finding.
        catch (Exception unexpected)
#pragma warning restore CA1031
        {
            return Describe(target, seed, input, unexpected.ToString());
        }
    }

    private static long AllocatedBy(FuzzTarget target, byte[] input)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        target.Decode(input);
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private static string Describe(FuzzTarget target, ulong seed, byte[] input, string fault) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"""
            {target.Name}, {input.Length} bytes: {fault}
            begins with: {Convert.ToHexString(input.AsSpan(0, Math.Min(input.Length, 200)))}
            {ReplaySeed.Command(seed, nameof(FuzzTests), "PRESENCE_FUZZ_INPUTS=1")}
            """
        );
}

/// <summary>A decoder of untrusted input.</summary>
/// <param name="AllocatedBytesMax">The allocation budget for the largest input. <see cref="FuzzRun"/> allows less for short inputs.</param>
/// <param name="Input">Generates an input deterministically from a seed.</param>
/// <param name="Decode">Returns normally if the input is accepted or cleanly rejected. Any exception is a failure.</param>
internal sealed record FuzzTarget(string Name, long AllocatedBytesMax, Func<Prng, byte[]> Input, Action<byte[]> Decode);
