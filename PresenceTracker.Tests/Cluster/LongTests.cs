namespace PresenceTracker.Tests.Cluster;

/// <summary>
/// Some scenarios take minutes at full size. By default their tests run a reduced version. Set <c>PRESENCE_LONG_TESTS=1</c> to
/// run them at full size, or <c>PRESENCE_LONG_TESTS=soak</c> to also repeat them many times.
/// </summary>
internal static class LongTests
{
    private static readonly string? Mode = Environment.GetEnvironmentVariable("PRESENCE_LONG_TESTS");

    public static bool AreOn => Mode is "1" or "soak";

    public static bool IsSoak => Mode == "soak";

    /// <summary>How often to repeat a scenario. Its reduced version runs once.</summary>
    public static int Rounds(int full, int soak) =>
        IsSoak ? soak
        : AreOn ? full
        : 1;
}
