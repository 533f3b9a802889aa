namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>Joins one topic again and again, under its own key. Disposing it closes its connection.</summary>
internal interface IRoomClient : IAsyncDisposable
{
    Task JoinAsync();

    Task LeaveAsync();

    /// <summary>The states and diffs that it is sent, until its connection ends.</summary>
    IAsyncEnumerable<HubEvent> Events();
}

/// <summary>Joins through the presence hub.</summary>
internal sealed class HubRoomClient(SignalRClient client, string topic, string key) : IRoomClient
{
    public Task JoinAsync() => client.JoinAsync(topic, key);

    public Task LeaveAsync() => client.CallAsync("Leave", topic);

    public IAsyncEnumerable<HubEvent> Events() => client.Events();

    public ValueTask DisposeAsync() => client.DisposeAsync();
}

/// <summary>Joins through the socket. Like phoenix.js, it numbers its joins and ignores events of earlier ones.</summary>
internal sealed class SocketRoomClient(SocketClient client, string topic, string key) : IRoomClient
{
    private volatile int _join;
    private TaskCompletionSource _answered = new();

    public Task JoinAsync()
    {
        _join++;
        return AskAsync("phx_join", $$"""{"key":"{{key}}"}""");
    }

    public Task LeaveAsync() => AskAsync("phx_leave", "{}");

    public async IAsyncEnumerable<HubEvent> Events()
    {
        using var _ = client;
        while (await client.ReadRawAsync() is { } frame)
        {
            var message = JsonSerializer.Deserialize<JsonElement[]>(frame)!;
            var (join, name, payload) = (message[0].GetString(), message[3].GetString()!, message[4]);
            if (name == "phx_reply")
            {
                Assert.Equal("ok", payload.GetProperty("status").GetString());
                _answered.SetResult();
            }
            else if (name is HubEvent.State or HubEvent.Diff && join == $"{_join}")
            {
                yield return new HubEvent(name, topic, payload);
            }
        }
    }

    public async ValueTask DisposeAsync() => await client.CloseAsync();

    private async Task AskAsync(string name, string payload)
    {
        _answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await client.SendAsync($$"""["{{_join}}","0","{{topic}}","{{name}}",{{payload}}]""");
        await _answered.Task.InTime();
    }
}
