namespace PresenceTracker.Protocol.Collections;

/// <summary>
/// The only source of randomness in the core: SplitMix64 (Steele, Lea and Flood, OOPSLA 2014). The caller seeds it and passes it in, so
/// that a run can be replayed from its seed. Do not use it for secrets.
/// </summary>
internal sealed class Prng(ulong seed)
{
    private ulong _state = seed;

    public ulong NextUInt64()
    {
        _state += 0x9E3779B97F4A7C15;
        var z = _state;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }

    /// <summary>Uniform in [0, <paramref name="exclusiveMax"/>).</summary>
    public int Next(int exclusiveMax)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(exclusiveMax);
        return (int)Math.BigMul(NextUInt64(), (ulong)exclusiveMax, out _);
    }

    /// <summary>Returns at most that many distinct random items.</summary>
    public T[] Sample<T>(IEnumerable<T> items, int count)
    {
        T[] left = [.. items];
        var taken = Math.Min(count, left.Length);
        for (var i = 0; i < taken; i++)
        {
            var other = i + Next(left.Length - i);
            (left[i], left[other]) = (left[other], left[i]);
        }

        return left[..taken];
    }

    /// <summary>Uniform in [0, 1).</summary>
    public double NextDouble() => (NextUInt64() >> 11) * (1.0 / (1UL << 53));
}
