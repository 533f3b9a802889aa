using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>The .NET client on a connection that the application also uses for its own calls and events.</summary>
public sealed class SharedConnectionTests : WebServerTest
{
    private readonly FakeTimeProvider _time = new();
    private readonly TaskCompletionSource<string> _export = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private HubConnection _connection = null!;
    private PresenceHubClient _client = null!;
    private PresenceRoom _room = null!;

    public override async Task InitializeAsync()
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(add: services => services.AddSingleton(_export), map: routes => routes.MapHub<OwnHub>("/own"))
        );
        _connection = InMemoryServers.ConnectionBuilder().WithUrl(new Uri(app.Url, "/own")).Build();
        await _connection.StartAsync().InTime();
        _client = DisposeAfterTest(
            new PresenceHubClient(new SignalRTransport(_connection, TimeProvider.System), options: null, _time, new Random(1))
        );
        _room = new PresenceRoom(_client, Room);
        await _client.StartAsync().InTime();
    }

    // The client's clock is frozen, so no timeout can complete the join.
    [Fact]
    public async Task A_join_inside_an_event_handler_completes_with_its_list()
    {
        var listed = new TaskCompletionSource<string[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        _connection.On("invited", async () =>
        {
            await _room.JoinAsync("ann").InTime();
            listed.SetResult([.. _room.Keys.Keys]);
        });

        await _connection.SendAsync("Invite");

        Assert.Equal(["ann"], await listed.Task.InTime());
    }

    [Fact]
    public async Task A_slow_call_of_the_application_completes_while_an_update_waits_behind_it()
    {
        await _room.JoinAsync("ann").InTime();
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _connection.On("started", started.SetResult);
        var export = _connection.InvokeAsync<string>("Export");
        await started.Task.InTime();

        var updated = _room.UpdateAsync(new { n = 2 });
        for (var second = 0; second < 120; second++)
            _time.Advance(TimeSpan.FromSeconds(1));
        _export.SetResult("done");

        Assert.Equal(PresenceConnectionStatus.Connected, _client.Status);
        Assert.Equal("done", await export.InTime());
        await updated.InTime();
    }

    [Fact]
    public async Task A_presence_call_that_hangs_causes_a_reconnect()
    {
        _ = _room.WatchAsync();

        await Expect.UntilAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(5));
                return _client.Status == PresenceConnectionStatus.Reconnecting;
            },
            "the client to give up the connection"
        );
        _export.SetResult("done");
    }

    private sealed class OwnHub(HubPresence presence, TaskCompletionSource<string> export) : PresenceHub(presence)
    {
        public Task Invite() => Clients.Caller.SendAsync("invited");

        public async Task<string> Export()
        {
            await Clients.Caller.SendAsync("started");
            return await export.Task;
        }

        public override Task Watch(string topic) => export.Task;
    }
}
