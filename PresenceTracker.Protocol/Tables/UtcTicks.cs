namespace PresenceTracker.Protocol.Tables;

/// <summary>Wall-clock times as the tables store them: units of 100 ns since the year 1, in UTC.</summary>
internal static class UtcTicks
{
    /// <summary>The end of the year 9999.</summary>
    public const long Max = 3_155_378_975_999_999_999;

    public const long UnixEpoch = 621_355_968_000_000_000;

    public static long OfUnixSeconds(long seconds) => UnixEpoch + (seconds * TimeSpan.TicksPerSecond);
}
