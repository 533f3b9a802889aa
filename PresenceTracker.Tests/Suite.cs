namespace PresenceTracker.Tests;

/// <summary>The values of the trait that decides where a test runs. See "Suites" in <c>docs/internals/testing.md</c>.</summary>
internal static class Suite
{
    public const string Name = "Suite";

    /// <summary>An in-process test that takes long or needs an idle machine. A plain <c>dotnet test</c> does not run it.</summary>
    public const string Slow = "Slow";

    /// <summary>An in-process test that runs a sample of its cases, and all of them in <c>.ci/long Sampled</c>.</summary>
    public const string Sampled = "Sampled";

    /// <summary>An end-to-end test that runs in <c>.ci/run</c> as well as in its area.</summary>
    public const string Gate = "Gate";

    /// <summary>The number of random cases to run: all at full size, and otherwise a fifth.</summary>
    public static int SampleSize(int full) => LongTests.AreOn ? full : full / 5;
}
