using System.Threading.Channels;
using Microsoft.AspNetCore.Http.Connections;

namespace PresenceTracker.Tests.Support;

/// <summary>A standard SignalR client that records the events of the presence hub.</summary>
internal sealed class SignalRClient : IAsyncDisposable
{
    private readonly HubConnection _connection;
    private readonly Channel<HubEvent> _events = Channel.CreateUnbounded<HubEvent>();
    private readonly TaskCompletionSource<Exception?> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _loginPlace = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private SignalRClient(Uri hub, HttpTransportType transports)
    {
        _connection = InMemoryServers.ConnectionBuilder().WithUrl(hub, transports).Build();
        foreach (var name in new[] { HubEvent.State, HubEvent.Diff, HubEvent.Count })
        {
            _connection.On<string, JsonElement>(name, (topic, data) => _events.Writer.TryWrite(new HubEvent(name, topic, data)));
        }

        foreach (var name in new[] { HubEvent.KeysState, HubEvent.KeysDiff })
        {
            _connection.On<JsonElement>(name, data => _events.Writer.TryWrite(new HubEvent(name, "", data)));
        }

        _connection.On<string>("said", text => _events.Writer.TryWrite(new HubEvent("said", text, default)));
        _connection.On<string>("presence_login", place => _loginPlace.TrySetResult(place));
        _connection.Closed += why =>
        {
            _events.Writer.TryComplete();
            _closed.TrySetResult(why);
            return Task.CompletedTask;
        };
    }

    public static Task<SignalRClient> ConnectAsync(WebServer server) => ConnectAsync(server.Hub);

    public static Task<SignalRClient> ConnectAsync(Uri hub) => ConnectOverAsync(hub, HttpTransports.All);

    public static async Task<SignalRClient> ConnectOverAsync(Uri hub, HttpTransportType transports)
    {
        var client = new SignalRClient(hub, transports);
        await client._connection.StartAsync().InTime();
        return client;
    }

    /// <returns>What the hub method returned; undefined if it returns nothing.</returns>
    public Task<JsonElement> CallAsync(string method, params object?[] arguments) =>
        _connection.InvokeCoreAsync<JsonElement>(method, arguments).InTime();

    /// <summary>Asserts that the server rejects the call.</summary>
    /// <returns>The error message.</returns>
    public async Task<string> GetRejectionAsync(string method, params object?[] arguments) =>
        (await Assert.ThrowsAsync<HubException>(() => CallAsync(method, arguments))).Message;

    /// <param name="reason">Text that the error message must contain.</param>
    public async Task AssertRejectedAsync(string reason, string method, params object?[] arguments) =>
        Assert.Contains(reason, await GetRejectionAsync(method, arguments), StringComparison.Ordinal);

    public async Task<string> JoinAsync(string topic, string key, object? meta = null) =>
        (await CallAsync("Join", topic, key, meta)).GetString()!;

    /// <summary>Joins a topic and reads its initial state.</summary>
    public async Task<HubEvent> JoinAndReadStateAsync(string topic, string key, object? meta = null)
    {
        await JoinAsync(topic, key, meta);
        var state = await NextAsync();
        Assert.Equal((HubEvent.State, topic), (state.Name, state.Topic));
        return state;
    }

    public Task<string> LoginPlaceAsync() => _loginPlace.Task.InTime();

    public Task<HubEvent> NextAsync() => _events.Reader.ReadAsync().AsTask().InTime();

    /// <summary>The remaining events, until the connection closes.</summary>
    public IAsyncEnumerable<HubEvent> Events() => _events.Reader.ReadAllAsync();

    /// <summary>Reads the next event and asserts that it is a diff.</summary>
    public async Task<HubEvent> NextDiffAsync()
    {
        var diff = await NextAsync();
        Assert.Equal(HubEvent.Diff, diff.Name);
        return diff;
    }

    /// <summary>Completes when the connection is closed and no unread events remain.</summary>
    public Task ClosedAsync() => _events.Reader.Completion.InTime();

    /// <summary>Waits for the connection to close, ignoring unread events, and returns the close error, if any.</summary>
    public Task<Exception?> CloseErrorAsync() => _closed.Task.InTime();

    public ValueTask DisposeAsync() => _connection.DisposeAsync();
}
