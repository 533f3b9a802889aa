using System.Net.WebSockets;

namespace PresenceTracker.Tests.SignalR.Access;

internal enum ChannelKind
{
    PhoenixJoin,
    PhoenixWatch,
    SupabaseTrack,
    SupabaseWatch,
    SupabaseBroadcast,
}

/// <summary>A Phoenix or Supabase channel, over a WebSocket or by long polling. Supabase sends its token in the join.</summary>
internal sealed class ChannelProbe(bool polls, ChannelKind kind) : Probe
{
    private const string Gone = "the connection is gone";

    private readonly CancellationTokenSource _end = new();
    private SocketClient? _socket;
    private HttpClient _http = null!;
    private string _path = "";
    private Task _reading = Task.CompletedTask;

    private bool IsSupabase => kind >= ChannelKind.SupabaseTrack;

    public override async Task OpenAsync(Visitor visitor)
    {
        var (socket, token) = IsSupabase ? (visitor.Cluster.SupabasePath, "") : ("/socket", visitor.Token);
        _path = $"{socket}/{(polls ? "longpoll" : "websocket")}?vsn=2.0.0&access_token={token}";
        _http = new(InMemoryServers.HandlerFor(visitor.Server.Url)) { BaseAddress = visitor.Server.Url, Timeout = Expect.WaitTimeout };
        foreach (var (name, value) in visitor.Headers)
            _http.DefaultRequestHeaders.Add(name, value);
        if (polls)
        {
            var opened = (await (await _http.GetAsync(_path)).Content.ReadFromJsonAsync<JsonObject>())!;
            _path += "&token=" + opened["token"];
            Record(opened.ToJsonString());
        }
        else
        {
            try
            {
                _socket = await SocketClient.ConnectToAsync(new Uri($"ws://{visitor.Server.Url.Authority}{_path}"), visitor.Headers);
            }
            catch (WebSocketException refused) when (refused.Message.Contains("'403'", StringComparison.Ordinal))
            {
                RecordCode("Forbidden");
            }
            catch (WebSocketException refused) when (refused.Message.Contains("'401'", StringComparison.Ordinal))
            {
                await RecordRejectionAsync(
                    visitor,
                    new(HttpMethod.Get, _path)
                    {
                        Headers =
                        {
                            { "Connection", "Upgrade" },
                            { "Upgrade", "websocket" },
                            { "Sec-WebSocket-Version", "13" },
                            { "Sec-WebSocket-Key", Convert.ToBase64String(new byte[16]) },
                        },
                    }
                );
            }
        }

        if (Code is not null)
            return;

        _reading = ReadAsync();
        var presence = new { enabled = kind != ChannelKind.SupabaseBroadcast };
        await SendAndWaitAsync(
            visitor,
            "join",
            "phx_join",
            kind switch
            {
                ChannelKind.PhoenixJoin => new { key = visitor.Key },
                ChannelKind.PhoenixWatch => new { },
                _ => (object)new { config = new { presence }, access_token = visitor.Token },
            }
        );
        if (kind == ChannelKind.SupabaseTrack && Code is null)
            await SendAndWaitAsync(visitor, "track", "presence", new { @event = "track" });
    }

    public override Task TrySendAsync(Visitor visitor, string text) =>
        SendAndWaitAsync(visitor, "late", IsSupabase ? "broadcast" : "said", new { @event = "said", payload = text });

    public override async Task<bool> TrySignOutAsync(Visitor visitor)
    {
        if (IsSupabase)
            await SendAndWaitAsync(visitor, "out", "access_token", new { access_token = "anon" });
        return IsSupabase;
    }

    public override async Task<bool> TryRenewTokenAsync(Visitor visitor)
    {
        if (IsSupabase)
            await SendAndWaitAsync(visitor, "renew", "access_token", new { access_token = visitor.Token });
        return IsSupabase;
    }

    public override async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        _socket?.Dispose();
        await _reading;
        _http.Dispose();
        _end.Dispose();
    }

    /// <summary>Waits for the reply, or for the end of the connection.</summary>
    private async Task SendAndWaitAsync(Visitor visitor, string @ref, string name, object payload)
    {
        var frame = JsonSerializer.Serialize<object[]>(["join", @ref, visitor.Topic, name, payload]);
        try
        {
            await (polls ? _http.PostAsync(_path, new StringContent(frame)) : _socket!.SendAsync(frame));
        }
        catch (WebSocketException)
        {
            return;
        }

        await UntilAsync(() => Received.Contains($"\"{@ref}\",\"{visitor.Topic}\",\"phx_reply\"") || Received.Contains(Gone));
    }

    private async Task ReadAsync()
    {
        try
        {
            while (polls ? await PollAsync() : await _socket!.ReadAsync() is { } frame && RecordFrame(frame)) { }

            // The connection has ended. A kick sends no error code on a channel without a presence, so derive one here: a WebSocket has the
            // close reason "removed", and long polling has no close reason.
            if (polls || _socket!.CloseReason == "removed")
                RecordCode(polls ? NoCode : "Disconnected");
            await (_socket?.CloseAsync() ?? Task.CompletedTask);
        }
        catch (Exception ended)
            when (ended is OperationCanceledException or WebSocketException or ObjectDisposedException or TimeoutException)
        {
            // The test has ended, or the server has aborted the connection.
        }

        Record(Gone);
    }

    private async Task<bool> PollAsync()
    {
        var polled = (await _http.GetFromJsonAsync<JsonObject>(_path, _end.Token))!;
        foreach (var frame in polled["messages"]?.AsArray() ?? [])
            RecordFrame((string)frame!);
        return (int)polled["status"]! is 200 or 204;
    }

    private bool RecordFrame(string frame)
    {
        Record(frame);
        return true;
    }
}
