namespace PresenceTracker.Tests;

/// <summary>
/// The two test suites. A test belongs to the default suite, which needs only the .NET SDK, unless it has
/// <c>[Trait(Suite.Name, Suite.Integration)]</c>. The files in <c>Suites</c> select them.
/// </summary>
internal static class Suite
{
    public const string Name = "Suite";

    /// <summary>Tests that start processes, need Linux, other programs or an idle machine, or take a long time.</summary>
    public const string Integration = "Integration";

    private static readonly bool IsDefaultRunning = Environment.GetEnvironmentVariable("TEST_SUITE") == "Default";

    /// <summary>The number of random cases for a test with <see cref="HasLongFormAttribute"/>. Its short form runs a fifth.</summary>
    public static int SampleSize(int full) => LongTests.AreOn ? full : full / 5;

    /// <summary>Fails a test of the default suite that does something only integration tests may do.</summary>
    public static void RequireIntegration(string action) =>
        Assert.False(
            IsDefaultRunning,
            $"A test of the default suite tried to {action}. Add [Trait(Suite.Name, Suite.Integration)] to the test."
        );
}
