using System.Net.WebSockets;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Http.Connections.Client;
using Microsoft.AspNetCore.TestHost;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Support;

/// <summary>Gives each <see cref="TestServer"/> a URL, so that the same clients can connect to it or to a real server.</summary>
internal static class InMemoryServers
{
    private static readonly ConcurrentDictionary<string, TestServer> ByHost = new();
    private static int _last;

    /// <returns>The URL of the server. Its host never resolves, so a client that uses a socket by mistake fails at once.</returns>
    public static Uri Add(TestServer server)
    {
        server.BaseAddress = new Uri($"http://app-{Interlocked.Increment(ref _last)}.invalid");
        ByHost[server.BaseAddress.Host] = server;
        return server.BaseAddress;
    }

    public static void Remove(Uri url) => ByHost.TryRemove(url.Host, out _);

    public static bool Owns(Uri url) => url.Host.EndsWith(".invalid", StringComparison.Ordinal);

    public static HttpMessageHandler HandlerFor(Uri url) => Owns(url) ? Find(url).CreateHandler() : new HttpClientHandler();

    /// <summary>Use it in place of <c>new HubConnectionBuilder()</c>.</summary>
    public static IHubConnectionBuilder ConnectionBuilder()
    {
        var builder = new HubConnectionBuilder();
        builder.Services.PostConfigure<HttpConnectionOptions>(http =>
        {
            if (http.Url is not { } url || !Owns(url))
                return;

            var wrap = http.HttpMessageHandlerFactory ?? (handler => handler);
            http.HttpMessageHandlerFactory = _ => wrap(HandlerFor(url));
            http.WebSocketFactory ??= async (context, cancellationToken) =>
            {
                var headers = new Dictionary<string, string>(context.Options.Headers);
                if (context.Options.AccessTokenProvider is { } provider && await provider() is { Length: > 0 } token)
                    headers["Authorization"] = $"Bearer {token}";
                return await ConnectAsync(context.Uri, [], headers, cancellationToken);
            };
        });
        return builder;
    }

    /// <summary>Creates a client that builds its own connections, like one that is given a URL.</summary>
    public static PresenceHubClient NewClient(string url) =>
        new PresenceHubClient(
            () => ConnectionBuilder().WithUrl(url, HttpTransportType.WebSockets, http => http.SkipNegotiation = true),
            options: null,
            defaultLogger: null
        );

    public static Task<WebSocket> ConnectAsync(
        Uri url,
        IEnumerable<string> protocols,
        Dictionary<string, string> headers,
        CancellationToken cancellationToken
    )
    {
        var client = Find(url).CreateWebSocketClient();
        foreach (var protocol in protocols)
            client.SubProtocols.Add(protocol);
        client.ConfigureRequest = request =>
        {
            foreach (var (name, value) in headers)
                request.Headers[name] = value;
        };
        return client.ConnectAsync(url, cancellationToken);
    }

    private static TestServer Find(Uri url) =>
        ByHost.GetValueOrDefault(url.Host) ?? throw new HttpRequestException($"The server at {url} has been disposed.");
}
