using System.Net.WebSockets;
using System.Text.RegularExpressions;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// Sends and reads individual frames on the presence socket. Presence refs in received frames are replaced with <c>*</c>.
/// </summary>
internal sealed partial class SocketClient : IDisposable, IAsyncDisposable
{
    private readonly WebSocket _socket;
    private readonly byte[] _buffer = new byte[64 * 1024];

    public SocketClient(WebSocket socket) => _socket = socket;

    public string? SubProtocol => _socket.SubProtocol;

    public WebSocketCloseStatus? CloseStatus => _socket.CloseStatus;

    public string? CloseReason => _socket.CloseStatusDescription;

    public static Task<SocketClient> ConnectAsync(Uri host, string query = "?vsn=2.0.0", params string[] protocols) =>
        ConnectToAsync(UrlOf(host, query), protocols);

    public static Task<SocketClient> ConnectToAsync(Uri socket, params string[] protocols) =>
        ConnectToAsync(socket, headers: [], protocols);

    public static async Task<SocketClient> ConnectToAsync(Uri socket, Dictionary<string, string> headers, params string[] protocols)
    {
        if (InMemoryServers.Owns(socket))
            return new(await InMemoryServers.ConnectAsync(socket, protocols, headers, default).InTime());

        return new(await OpenAsync(socket, handler: null, Configure));

        void Configure(ClientWebSocketOptions options)
        {
            Array.ForEach(protocols, options.AddSubProtocol);
            foreach (var (name, value) in headers)
                options.SetRequestHeader(name, value);
        }
    }

    /// <summary>Connects without validating the server's certificate.</summary>
    public static async Task<SocketClient> ConnectTrustingAsync(Uri host) =>
        new(
            await OpenAsync(UrlOf(host, "?vsn=2.0.0"), handler: null, options =>
                options.RemoteCertificateValidationCallback = (_, _, _, _) => true
            )
        );

    public static async Task<SocketClient> ConnectByHttp2Async(Uri host) =>
        new(
            await OpenAsync(UrlOf(host, "?vsn=2.0.0"), new SocketsHttpHandler(), options =>
                (options.HttpVersion, options.HttpVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact)
            )
        );

    /// <summary>Connects with a small receive buffer.</summary>
    public static async Task<SocketClient> ConnectSlowAsync(Uri host) =>
        new(await OpenAsync(UrlOf(host, "?vsn=2.0.0"), SmallBufferConnection.NewHandler()));

    /// <summary>Opens a WebSocket over a real socket.</summary>
    public static async Task<WebSocket> OpenAsync(Uri url, HttpMessageHandler? handler, Action<ClientWebSocketOptions>? configure = null)
    {
        var socket = new ClientWebSocket();
        configure?.Invoke(socket.Options);
        using var invoker = handler is null ? null : new HttpMessageInvoker(handler);
        await socket.ConnectAsync(url, invoker, default).InTime();
        return socket;
    }

    public Task SendAsync(string frame, WebSocketMessageType type = WebSocketMessageType.Text) =>
        SendAsync(Encoding.UTF8.GetBytes(frame), type);

    public Task SendAsync(byte[] frame, WebSocketMessageType type = WebSocketMessageType.Text) =>
        _socket.SendAsync(frame, type, endOfMessage: true, default).InTime();

    /// <returns>Null when the server has closed the connection.</returns>
    public async Task<string?> ReadAsync() => await ReadRawAsync() is { } frame ? Refs().Replace(frame, "$1*\"") : null;

    /// <returns>The frame with its real refs, or null when the server has closed the connection.</returns>
    public async Task<string?> ReadRawAsync()
    {
        var length = 0;
        while (true)
        {
            var received = await _socket.ReceiveAsync(_buffer.AsMemory(length), default).AsTask().InTime();
            length += received.Count;
            if (received.MessageType == WebSocketMessageType.Close)
            {
                return null;
            }

            if (received.EndOfMessage)
            {
                return Encoding.UTF8.GetString(_buffer.AsSpan(0, length));
            }
        }
    }

    /// <summary>Asserts that these frames arrive next, in order.</summary>
    public async Task ExpectAsync(params string[] frames)
    {
        foreach (var frame in frames)
        {
            Assert.Equal(frame, await ReadAsync());
        }
    }

    /// <summary>Sends a frame and asserts that the answers arrive in order.</summary>
    public async Task SendAndExpectAsync(string frame, params string[] answers)
    {
        await SendAsync(frame);
        await ExpectAsync(answers);
    }

    /// <summary>Joins a topic, and expects the answer and this state.</summary>
    public Task JoinAsync(string topic, string parameters, string state) =>
        SendAndExpectAsync(
            $$"""["1","1","{{topic}}","phx_join",{{parameters}}]""",
            $$$"""["1","1","{{{topic}}}","phx_reply",{"status":"ok","response":{}}]""",
            $"""["1",null,"{topic}","presence_state",{state}]"""
        );

    /// <summary>Joins a topic and accepts any initial state.</summary>
    public async Task JoinAsync(string topic, string parameters = "{}")
    {
        await SendAndExpectAsync(
            $$"""["1","1","{{topic}}","phx_join",{{parameters}}]""",
            $$$"""["1","1","{{{topic}}}","phx_reply",{"status":"ok","response":{}}]"""
        );
        Assert.StartsWith($"""["1",null,"{topic}","presence_state",""", await ReadAsync(), StringComparison.Ordinal);
    }

    /// <summary>Sends an event and asserts that the reply is an error with this reason and code.</summary>
    public Task AssertRejectedAsync(string topic, string name, string payload, string reason, string code = "Forbidden") =>
        SendAndExpectAsync(
            $"""["1","1","{topic}","{name}",{payload}]""",
            $$$"""["1","1","{{{topic}}}","phx_reply",{"status":"error","response":{"reason":"{{{reason}}}","code":"{{{code}}}"}}]"""
        );

    /// <summary>Asserts that the connection is open and that no frame arrives before the heartbeat's reply.</summary>
    public Task HeartbeatAsync() =>
        SendAndExpectAsync("""[null,"9","phoenix","heartbeat",{}]""", """[null,"9","phoenix","phx_reply",{"status":"ok","response":{}}]""");

    /// <summary>Reads the given number of replies, skipping other frames.</summary>
    public async Task<IReadOnlyList<string>> ReadRepliesAsync(int count)
    {
        var replies = new List<string>();
        while (replies.Count < count)
        {
            var frame = await ReadAsync();
            Assert.NotNull(frame);
            if (frame.Contains("\"phx_reply\"", StringComparison.Ordinal))
            {
                replies.Add(frame);
            }
        }

        return replies;
    }

    /// <summary>Sends a frame and accepts the answers in any order, because a reply and a topic event can overtake each other.</summary>
    public async Task SendAndExpectInAnyOrderAsync(string frame, params string[] answers)
    {
        await SendAsync(frame);
        var read = new List<string?>();
        while (read.Count < answers.Length)
        {
            read.Add(await ReadAsync());
        }

        Assert.Equal(answers.Order(StringComparer.Ordinal), read.Order(StringComparer.Ordinal));
    }

    /// <summary>Starts the close handshake. A read returns null when the server has completed it.</summary>
    public Task CloseAsync() => _socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, default).InTime();

    /// <summary>Aborts the connection.</summary>
    public void Dispose() => _socket.Dispose();

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    public static Uri UrlOf(Uri host, string query) =>
        new(new UriBuilder(host) { Scheme = host.Scheme == Uri.UriSchemeHttps ? "wss" : "ws" }.Uri, "/socket/websocket" + query);

    [GeneratedRegex("(\"phx_ref(?:_prev)?\":\"|\"response\":\\{\"ref\":\")[^\"]+\"")]
    private static partial Regex Refs();
}
