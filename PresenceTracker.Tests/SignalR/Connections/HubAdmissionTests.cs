using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.Tests.SignalR.Connections;

/// <summary>Requests for hubs on a node that admits no connections, because it is stopping.</summary>
public sealed class HubAdmissionTests : WebServerTest
{
    [Fact]
    public async Task Hub_connection_is_rejected_before_its_upgrade_and_after_the_access_checks()
    {
        var app = DisposeAfterTest(
            await HubApp.StartAsync(
                add: services => services.Configure<PresenceApiOptions>(api => api.ApiKey = "the key"),
                map: web =>
                {
                    web.Use((context, next) => IsPrivate(context) ? Results.StatusCode(403).ExecuteAsync(context) : next(context));
                    web.MapHub<UsersHub>("/own");
                    web.MapHub<UsersHub>("/private").WithMetadata("private");
                    web.MapHub<UsersHub>("/keyed").RequirePresenceApiKey();
                }
            )
        );
        app.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();

        foreach (var (path, status) in new[] { ("/hubs/presence", 503), ("/own", 503), ("/private", 403), ("/keyed", 401) })
        {
            using var negotiation = await app.Http.PostAsync($"{path}/negotiate?id=1", content: null);
            Assert.Equal((path, status), (path, (int)negotiation.StatusCode));
            foreach (var query in new[] { "", "?id=" })
            {
                var failure = await Assert.ThrowsAsync<WebSocketException>(() => RawHubSocket.ConnectAsync(new(app.Url, path + query)));
                Assert.Contains($"'{status}'", failure.Message, StringComparison.Ordinal);
            }
        }

        static bool IsPrivate(HttpContext context) => context.GetEndpoint()?.Metadata.Contains("private") == true;
    }
}
