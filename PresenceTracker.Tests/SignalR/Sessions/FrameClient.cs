using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sessions;

public enum ClientProtocol
{
    Hub,
    Phoenix,
    Supabase,
}

/// <summary>A client of the hub or of a socket that keeps every frame. Its calls do not wait for their replies.</summary>
internal sealed class FrameClient(ClientProtocol protocol, string user, RawHubSocket? hub, SocketClient? socket) : IAsyncDisposable
{
    private int _calls;

    public List<string> Frames { get; } = [];

    public static async Task<FrameClient> ConnectAsync(WebServer server, ClientProtocol protocol, string user)
    {
        var query = $"?vsn=2.0.0&access_token={TestTokens.For(user)}";
        if (protocol != ClientProtocol.Hub)
            return new(protocol, user, hub: null, await SocketClient.ConnectAsync(server.Url, query));

        var hub = await RawHubSocket.ConnectAsync(new Uri(server.Hub, query));
        await hub.InvokeAsync("EnablePresenceNotices");
        return new(protocol, user, hub, socket: null);
    }

    /// <summary>Joins the topic, with its list and its messages.</summary>
    /// <returns>The id of the last call.</returns>
    public async Task<string> JoinAsync(string topic)
    {
        if (protocol == ClientProtocol.Phoenix)
            return await CallAsync(topic, "phx_join", new { key = user });

        await (
            protocol == ClientProtocol.Hub ? CallAsync(topic, "Join", user, null) : CallAsync(topic, "phx_join", new { config = new { } })
        );
        return await (protocol == ClientProtocol.Hub ? CallAsync(topic, "ListenToTopic") : UpdateAsync(topic, new { }));
    }

    public Task<string> UpdateAsync(string topic, object meta) =>
        protocol switch
        {
            ClientProtocol.Hub => CallAsync(topic, "Update", meta),
            ClientProtocol.Phoenix => CallAsync(topic, "presence_update", new { meta }),
            _ => CallAsync(topic, "presence", new { @event = "track", payload = meta }),
        };

    public Task<string> SendAsync(string topic, string name) =>
        protocol switch
        {
            ClientProtocol.Hub => CallAsync(topic, "SendToTopic", name, 1),
            ClientProtocol.Phoenix => CallAsync(topic, name, 1),
            _ => CallAsync(topic, "broadcast", new { @event = name, payload = 1 }),
        };

    /// <param name="subject">The topic, or the first argument of a hub method.</param>
    public async Task<string> CallAsync(string subject, string name, params object?[] arguments)
    {
        var id = $"call-{++_calls}";
        await (
            hub?.SendAsync(
                JsonSerializer.Serialize(
                    new
                    {
                        type = 1,
                        invocationId = id,
                        target = name,
                        arguments = arguments.Prepend(subject),
                    }
                )
            )
            ?? socket!.SendAsync(JsonSerializer.Serialize<object?[]>(["1", id, subject, name, arguments.FirstOrDefault() ?? new { }]))
        );
        return id;
    }

    public async Task<string> ReplyAsync(Task<string> call) => await UntilAsync($"\"{await call}\"");

    public async Task SucceedsAsync(Task<string> call) =>
        Assert.DoesNotContain("\"error\"", await ReplyAsync(call), StringComparison.Ordinal);

    /// <returns>The first frame that contains the text.</returns>
    public async Task<string> UntilAsync(string text)
    {
        while (true)
        {
            if (Frames.Find(frame => frame.Contains(text, StringComparison.Ordinal)) is { } found)
                return found;

            Frames.Add(
                await (hub?.ReadRecordAsync() ?? socket!.ReadAsync())
                    ?? throw new IOException($"Closed after:\n{string.Join('\n', Frames)}")
            );
        }
    }

    public void AssertNoFrameHas(string text) => Assert.DoesNotContain(Frames, frame => frame.Contains(text, StringComparison.Ordinal));

    public ValueTask DisposeAsync()
    {
        hub?.Dispose();
        socket?.Dispose();
        return default;
    }
}
