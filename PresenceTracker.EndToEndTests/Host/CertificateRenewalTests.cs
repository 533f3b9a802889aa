using System.Net.Security;
using System.Net.Sockets;

namespace PresenceTracker.EndToEndTests.Host;

public sealed class CertificateRenewalTests
{
    [Fact]
    public async Task A_certificate_that_was_renewed_in_its_file_is_served_without_a_restart()
    {
        using var authority = new TestAuthority();
        var (first, next) = (DateTimeOffset.UtcNow.AddDays(2), DateTimeOffset.UtcNow.AddDays(4));
        var (certificate, key) = authority.Write("site", first);
        using var folder = new HostFolder(
            $$$"""{ "Kestrel": { "Certificates": { "Default": { "Path": {{{JsonSerializer.Serialize(certificate)}}}, "KeyPath": {{{JsonSerializer.Serialize(key)}}} } } } }"""
        );
        await using var host = new ConsoleProcess(folder.Program, ["--urls", "https://127.0.0.1:0", "--node-port", "0"]);
        var port = int.Parse((await host.PrintsAsync(@"serves https://127.0.0.1:(\d+)")).Groups[1].Value);
        Assert.Equal(first.Date, await ExpiryDateAsync(port));

        authority.Write("site", next);

        await Eventually.HoldsAsync("the new certificate is served", Expect.WaitTimeout, async () =>
            await ExpiryDateAsync(port) is var expiry && expiry == next.Date ? null : $"{expiry}"
        );
    }

    /// <returns>The expiry date of the certificate that the port serves.</returns>
    private static async Task<DateTime> ExpiryDateAsync(int port)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port);
        await using var tls = new SslStream(client.GetStream(), leaveInnerStreamOpen: false, (_, _, _, _) => true);
        await tls.AuthenticateAsClientAsync("127.0.0.1").InTime();
        return DateTime
            .Parse(tls.RemoteCertificate!.GetExpirationDateString(), System.Globalization.CultureInfo.InvariantCulture)
            .ToUniversalTime()
            .Date;
    }
}
