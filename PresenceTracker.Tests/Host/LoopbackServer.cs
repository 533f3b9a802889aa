using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace PresenceTracker.Tests.Host;

/// <summary>An HTTP server on a free port, for mocks of the services that the Host calls.</summary>
internal sealed class LoopbackServer(WebApplication app) : IAsyncDisposable
{
    public string Origin { get; } = app.Urls.Single();

    public static async Task<LoopbackServer> StartAsync(RequestDelegate respond, HttpProtocols protocols = HttpProtocols.Http1)
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0, listener => listener.Protocols = protocols));
        var app = builder.Build();
        app.Run(respond);
        await app.StartAsync();
        return new LoopbackServer(app);
    }

    public ValueTask DisposeAsync() => app.DisposeAsync();
}
