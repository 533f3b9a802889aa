using System.Globalization;

namespace PresenceTracker;

/// <summary>A ban created with <see cref="Tracker.BanAsync"/> and returned by <see cref="Tracker.FindBanAsync"/>.</summary>
/// <param name="Until">When the ban expires.</param>
/// <param name="Reason">A human-readable reason; may be empty.</param>
/// <param name="Topic">The topic that the ban applies to; null for all topics.</param>
public sealed record PresenceBan(DateTimeOffset Until, string Reason, string? Topic)
{
    /// <summary>Begins the keys under which nodes of 0.14 list bans as presences.</summary>
    internal const string KeyPrefix = "banned:";

    /// <summary>Returns the expiry time and the reason as human-readable text. The time is rounded up to the next minute.</summary>
    public override string ToString()
    {
        var minutes = (Until.UtcTicks + TimeSpan.TicksPerMinute - 1) / TimeSpan.TicksPerMinute;
        var roundedUp = new DateTime(Math.Min(minutes * TimeSpan.TicksPerMinute, DateTime.MaxValue.Ticks));
        var until = roundedUp.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
        return string.IsNullOrEmpty(Reason) ? $"banned until {until}" : $"banned until {until}: {Reason}";
    }
}
