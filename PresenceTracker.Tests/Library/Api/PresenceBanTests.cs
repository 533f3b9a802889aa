using System.Globalization;

namespace PresenceTracker.Tests.Library.Api;

public sealed class PresenceBanTests
{
    [Theory]
    [InlineData("2026-12-24T20:49:52", "2026-12-24 20:50")]
    [InlineData("2026-12-24T20:49:00", "2026-12-24 20:49")]
    [InlineData("9999-12-31T23:59:59", "9999-12-31 23:59")]
    public void The_displayed_expiry_is_rounded_up_to_the_minute(string until, string displayed) =>
        Assert.Equal(
            $"banned until {displayed} UTC: spam",
            new PresenceBan(DateTimeOffset.Parse(until + "Z", CultureInfo.InvariantCulture), "spam", Topic: null).ToString()
        );
}
