using System.Net.Sockets;
using System.Net.WebSockets;

namespace PresenceTracker.Tests.SignalR.Sending;

public enum Transport
{
    Hub,
    HubEventStream,
    HubLongPoll,
    Socket,
    LongPoll,
    EventStream,
}

/// <summary>
/// A client that subscribes to topics and reads only on request. It discards what it reads, so a test can have thousands.
/// </summary>
internal sealed class Listener : IDisposable
{
    private const int BufferBytes = 8 * 1024;

    // The longest text that can be searched for across two reads.
    private const int OverlapBytes = 64;

    private static readonly HttpClient DisconnectClient = new();

    private readonly byte[] _buffer = new byte[BufferBytes];
    private readonly CancellationTokenSource _end = new();
    private readonly Transport _transport;
    private readonly HttpClient _http;
    private ClientWebSocket? _socket;
    private Stream? _body;
    private string _poll = "/socket/longpoll?vsn=2.0.0";
    private Range _unread = 0..0;

    private Listener(Uri host, Transport transport, bool hasSmallBuffer)
    {
        _transport = transport;
        var handler = hasSmallBuffer ? SmallBufferConnection.NewHandler() : new SocketsHttpHandler { ResponseDrainTimeout = TimeSpan.Zero };
        _http = new HttpClient(handler) { BaseAddress = host, Timeout = Timeout.InfiniteTimeSpan };
    }

    public bool UsesHub => _transport <= Transport.HubLongPoll;

    /// <summary>Completes when the client is subscribed to the presences and messages of the topics.</summary>
    /// <param name="topics">A socket joins those that start with <c>realtime:</c> as a Supabase client.</param>
    /// <param name="hasSmallBuffer">Whether to use small TCP buffers.</param>
    /// <param name="key">The key that it joins with; null to watch.</param>
    public static async Task<Listener> OpenAsync(
        Uri host,
        Transport transport,
        string[] topics,
        bool hasSmallBuffer = false,
        string? key = null,
        string hub = "/hubs/presence"
    )
    {
        var listener = new Listener(host, transport, hasSmallBuffer);
        await listener.ConnectAsync(host, hub, topics[0]);
        foreach (var topic in transport == Transport.EventStream ? [] : topics)
        {
            if (listener.UsesHub)
            {
                await listener.CallAsync("ListenToTopic", topic);
                Assert.True(await listener.ReadUntilAsync("\"type\":3"));
                await (key is null ? listener.CallAsync("Watch", topic) : listener.CallAsync("Join", topic, key, null));
            }
            else
            {
                var isSupabase = topic.StartsWith("realtime:", StringComparison.Ordinal);
                object parameters = isSupabase ? new { config = new { presence = new { key, enabled = true } } } : new { key };
                await listener.SendFrameAsync(["1", "1", topic, "phx_join", parameters]);
            }

            Assert.True(await listener.ReadUntilAsync("presence_state"), $"The {transport} connection ended while it joined {topic}.");
        }

        if (transport == Transport.EventStream)
            Assert.True(await listener.ReadUntilAsync("presence_state"));
        return listener;
    }

    public Task CallAsync(string target, params object?[] arguments) =>
        SendAsync(
            JsonSerializer.Serialize(
                new
                {
                    type = 1,
                    invocationId = "1",
                    target,
                    arguments,
                }
            ) + '\u001e'
        );

    /// <summary>Sends a message, and does not wait for the reply.</summary>
    public Task SendMessageAsync(string topic, string text) =>
        UsesHub ? CallAsync("SendToTopic", topic, "said", text) : SendFrameAsync(["1", "2", topic, "said", text]);

    /// <summary>Makes the server send this text, after its replies to all earlier calls.</summary>
    public Task EchoAsync(string text) =>
        UsesHub ? CallAsync("IsOnline", (object)new[] { text }) : SendFrameAsync(["1", text, "phoenix", "heartbeat", new { }]);

    /// <summary>Sends a heartbeat every 30 s, as phoenix.js does, until the connection ends.</summary>
    public async Task SendHeartbeatsAsync()
    {
        using var interval = new PeriodicTimer(TimeSpan.FromSeconds(30));
        try
        {
            while (await interval.WaitForNextTickAsync(_end.Token))
                await EchoAsync("heartbeat");
        }
        catch (Exception ended) when (IsConnectionClosed(ended))
        {
            // The reader reports it.
        }
    }

    /// <summary>Whether the exception means that the server or the test has closed the connection.</summary>
    public static bool IsConnectionClosed(Exception failure) =>
        failure
            is WebSocketException
                or IOException
                or HttpRequestException
                or SocketException
                or OperationCanceledException
                or ObjectDisposedException;

    /// <returns>False if the connection ended first.</returns>
    public async Task<bool> ReadUntilAsync(string text)
    {
        var wanted = Encoding.UTF8.GetBytes(text);
        int found;
        while ((found = _buffer.AsSpan(_unread).IndexOf(wanted)) < 0)
        {
            if (!await ReadSomeAsync())
                return false;
        }

        _unread = (_unread.Start.Value + found + wanted.Length).._unread.End;
        return true;
    }

    /// <returns>False if the connection has ended.</returns>
    public async Task<bool> ReadSomeAsync()
    {
        var kept = Math.Min(OverlapBytes, _unread.End.Value - _unread.Start.Value);
        Array.Copy(_buffer, _unread.End.Value - kept, _buffer, 0, kept);
        try
        {
            var count = await ReadAsync(_buffer.AsMemory(kept)).WaitAsync(TimeSpan.FromMinutes(2));
            _unread = 0..(kept + count);
            return count > 0;
        }
        catch (Exception ended) when (IsConnectionClosed(ended))
        {
            return false;
        }
    }

    public void Dispose()
    {
        // SignalR would otherwise keep the connection for another 15 seconds.
        if (_transport == Transport.HubLongPoll)
            _ = Record.ExceptionAsync(() => DisconnectClient.DeleteAsync(new Uri(_http.BaseAddress!, _poll)));
        _end.Cancel();
        _socket?.Dispose();
        _body?.Dispose();
        _http.Dispose();
    }

    private async Task ConnectAsync(Uri host, string hub, string topic)
    {
        if (_transport == Transport.EventStream)
        {
            _body = await _http.GetStreamAsync(WebServer.PathOf(topic, "events?messages=true"));
        }
        else if (_transport == Transport.LongPoll)
        {
            _poll += "&token=" + (await _http.GetFromJsonAsync<JsonObject>(_poll))!["token"];
        }
        else if (_transport is Transport.HubEventStream or Transport.HubLongPoll)
        {
            using var negotiated = await _http.PostAsync($"{hub}/negotiate?negotiateVersion=1", null);
            negotiated.EnsureSuccessStatusCode();
            _poll = $"{hub}?id={(await negotiated.Content.ReadFromJsonAsync<JsonObject>())!["connectionToken"]}";
            if (_transport == Transport.HubEventStream)
                _http.DefaultRequestHeaders.Accept.Add(new("text/event-stream"));
            _body = await _http.GetStreamAsync(_poll);
        }
        else
        {
            _socket = new ClientWebSocket();
            var url = SocketClient.UrlOf(host, "?vsn=2.0.0");
            await _socket.ConnectAsync(_transport == Transport.Hub ? new Uri(url, hub) : url, _http, default);
        }

        if (UsesHub)
            await SendAsync("{\"protocol\":\"json\",\"version\":1}\u001e");
    }

    private Task SendFrameAsync(object[] frame) => SendAsync(JsonSerializer.Serialize(frame));

    private Task SendAsync(string text) =>
        _socket?.SendAsync(Encoding.UTF8.GetBytes(text), WebSocketMessageType.Text, endOfMessage: true, _end.Token)
        ?? _http.PostAsync(_poll, new StringContent(text), _end.Token);

    private async Task<int> ReadAsync(Memory<byte> buffer)
    {
        if (_socket is not null)
        {
            ValueWebSocketReceiveResult received;
            do received = await _socket.ReceiveAsync(buffer, _end.Token);
            while (received is { Count: 0, MessageType: not WebSocketMessageType.Close });
            return received.Count;
        }

        var count = _body is null ? 0 : await _body.ReadAsync(buffer, _end.Token);
        if (count > 0 || _transport is Transport.EventStream or Transport.HubEventStream)
            return count;

        _body?.Dispose();
        _body = await _http.GetStreamAsync(_poll, _end.Token);
        count = await _body.ReadAsync(buffer, _end.Token);
        return buffer.Span[..count].StartsWith("{\"status\":500"u8) ? 0 : count;
    }
}
