using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Socket;

/// <summary>Accepts a WebSocket with a limit on its unsent bytes and, if enabled, compression. SignalR has no option for either.</summary>
internal sealed class PresenceWebSocketFeature(
    IHttpWebSocketFeature inner,
    HttpContext http,
    SessionRegistry sessions,
    TimeSpan? liftLimitAfter
) : IHttpWebSocketFeature
{
    /// <summary>Marks an endpoint whose delegate is already wrapped.</summary>
    public static object Metadata { get; } = new();

    public bool IsWebSocketRequest => inner.IsWebSocketRequest;

    /// <summary>Adds WebSocket support to an endpoint. The endpoint's own <c>UseWebSockets</c> then changes nothing.</summary>
    /// <param name="liftLimitAfter">See <see cref="LimitedWebSocket"/>. Null leaves the unsent bytes unlimited.</param>
    public static RequestDelegate Wrap(RequestDelegate endpoint, IServiceProvider services, TimeSpan? liftLimitAfter)
    {
        var pipeline = new ApplicationBuilder(services).UseWebSockets();
        pipeline.Run(context =>
        {
            // An application that has only the backplane has no sessions.
            if (
                context.Features.Get<IHttpWebSocketFeature>() is { IsWebSocketRequest: true } feature
                && services.GetService<SessionRegistry>() is { } registry
            )
                context.Features.Set<IHttpWebSocketFeature>(new PresenceWebSocketFeature(feature, context, registry, liftLimitAfter));
            return endpoint(context);
        });
        return pipeline.Build();
    }

    public async Task<WebSocket> AcceptAsync(WebSocketAcceptContext context)
    {
        // ASP.NET Core shares its default context among all sockets of the process, so it must not be changed.
        if (sessions.Options.CompressWebSockets && sessions.Compression.TryReserve(http))
            context = new() { SubProtocol = context.SubProtocol, DangerousEnableCompression = true };
        var socket = await inner.AcceptAsync(context).ConfigureAwait(false);
        if (liftLimitAfter is not { } liftAfter || UnsentBytesLimit.TryApplyTo(http) is not { } limit)
            return socket;

        var limited = new LimitedWebSocket(socket, limit, liftAfter, sessions.Tracker.SystemClock);
        http.Features.Set(limited);
        return limited;
    }
}
