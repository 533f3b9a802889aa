using PresenceTracker.Host;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Host;

public sealed class WebhookCertificateTests
{
    [Fact]
    public async Task Untrusted_receiver_certificate_is_logged_with_the_cause()
    {
        using var authority = new TestAuthority();
        using var certificate = authority.Sign(DateTimeOffset.UtcNow.AddDays(1));
        await using var backend = await WebhookBackend.StartAsync(certificate: certificate);
        await using var host = new ConsoleProcess(
            typeof(HostProgram).Assembly.Location,
            ["--urls", "http://127.0.0.1:0", "--node-port", "0", .. backend.Arguments]
        );

        await host.PrintsAsync("Webhook delivery to https://.* failed and will be retried: .* certificate .*PartialChain");
    }
}
