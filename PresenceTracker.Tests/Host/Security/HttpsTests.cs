using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Host.Http;

namespace PresenceTracker.Tests.Host.Security;

/// <summary>Reloading of the HTTPS certificate.</summary>
public sealed class HttpsTests
{
    [Fact]
    public void An_invalid_renewed_certificate_is_logged_only_once()
    {
        using var authority = new TestAuthority();
        var (certificate, key) = authority.Write("site", DateTimeOffset.UtcNow.AddDays(2));
        using var log = new RecordingLoggerProvider(category: "");
        var clock = new FakeTimeProvider();
        var certificates = new RenewedCertificate(certificate, key, password: null, log.CreateLogger("https"), clock);
        File.WriteAllText(certificate, "none");

        for (var checks = 0; checks < 3; checks++)
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            Assert.Null(certificates.Renewed());
        }

        Assert.StartsWith(
            $"Failed to reload the HTTPS certificate from {certificate}. Keeping the current one: ",
            Assert.Single(log.Entries).Text,
            StringComparison.Ordinal
        );
    }
}
