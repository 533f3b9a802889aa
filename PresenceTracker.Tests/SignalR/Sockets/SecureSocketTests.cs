using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>With TLS, the server must not write frames directly to the TCP socket.</summary>
public sealed class SecureSocketTests
{
    [Fact]
    public async Task A_socket_works_over_TLS()
    {
        using var authority = new TestAuthority();
        using var certificate = authority.Sign(DateTimeOffset.UtcNow.AddDays(1));
        await using var app = await HubApp.StartAsync(add: services =>
            services.Configure<KestrelServerOptions>(kestrel =>
                kestrel.Listen(IPAddress.Loopback, 0, endpoint => endpoint.UseHttps(certificate))
            )
        );
        using var client = await SocketClient.ConnectTrustingAsync(app.Url);

        await client.HeartbeatAsync();
        await client.JoinAsync("lobby", """{"key":"ann"}""", """{"ann":{"metas":[{"phx_ref":"*"}]}}""");
    }
}
