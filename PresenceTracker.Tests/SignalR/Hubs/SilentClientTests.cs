using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>The last-seen time of a client that stops sending, on virtual time.</summary>
public sealed class SilentClientTests
{
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(60);

    // Separate clocks, so that the node's time has advanced before a timeout of the web server fires.
    private readonly FakeTimeProvider _nodeClock = new();
    private readonly FakeTimeProvider _serverClock = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Hub_client_was_last_seen_at_its_last_message_unless_it_closed_the_connection(bool timesOut)
    {
        await using var app = await StartAsync();
        await using var client = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).WithKeepAliveInterval(TimeSpan.FromHours(1)).Build();
        await client.StartAsync().InTime();
        Advance(TimeSpan.FromSeconds(10));
        await client.InvokeAsync("Join", "room:1", "ann", new { }).InTime();
        Advance(TimeSpan.FromSeconds(10));
        await client.InvokeAsync("SecondsSinceSeen", new List<string> { "ann" }).InTime();

        Advance(Silence);

        // SignalR's client timeout runs on real time, and aborts the connection in this way.
        if (timesOut)
            app.Services.GetRequiredService<ConnectionRecorder>().Connection!.Abort();
        else
            await client.StopAsync().InTime();

        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "ann to leave");
        Assert.Equal(timesOut ? Silence : TimeSpan.Zero, app.Tracker.Clock.GetUtcNow() - await app.Tracker.LastSeenAsync("ann"));
    }

    [Fact]
    public async Task Socket_client_that_times_out_was_last_seen_at_its_last_message()
    {
        await using var app = await StartAsync();
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.SendAsync("""["1","1","room:1","phx_join",{"key":"ann"}]""");
        await Expect.UntilAsync(() => app.Tracker.IsOnline("ann"), "ann to join");
        var joinedAt = _nodeClock.GetUtcNow();

        // The server may not have started its next read yet, so its clock advances until that read times out.
        _nodeClock.Advance(Silence);
        await Expect.UntilAsync(
            () =>
            {
                _serverClock.Advance(Silence);
                return !app.Tracker.IsOnline("ann");
            },
            "ann to leave"
        );

        Assert.Equal(joinedAt, app.Tracker.LastSeen("ann"));
    }

    [Fact]
    public async Task Socket_client_that_times_out_during_a_slow_call_was_last_seen_at_that_call()
    {
        var authorizer = new HangingAuthorizer();
        await using var app = await StartAsync(authorizer);
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.JoinAsync("room:1", """{"key":"ann"}""");
        await client.SendAsync("""["2","2","silent","phx_join",{"key":"bob"}]""");
        await authorizer.Asked.InTime();
        var calledAt = _nodeClock.GetUtcNow();

        Advance(Silence);
        authorizer.Answer.SetResult();

        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "ann to leave");
        Assert.Equal(calledAt, app.Tracker.LastSeen("ann"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Blazor_page_that_times_out_was_last_seen_at_its_last_message(bool transportClosesFirst)
    {
        await using var app = await StartAsync();
        await using var page = new BlazorPage(app.Services, "ann");
        await page.ConnectAsync();
        await page.Presence.JoinAsync("room:1");

        // Blazor's hub notifies the circuit from OnDisconnectedAsync in the same way.
        var recorder = app.Services.GetRequiredService<ConnectionRecorder>();
        recorder.Disconnected = async () =>
        {
            var closed = recorder.Connection!.Features.Get<IConnectionLifetimeFeature>()!.ConnectionClosed;
            if (transportClosesFirst)
                await Task.Delay(Timeout.Infinite, closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await page.LoseConnectionAsync();
        };
        await using var client = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).WithKeepAliveInterval(TimeSpan.FromHours(1)).Build();
        await client.StartAsync().InTime();
        await client.InvokeAsync("List", "room:1").InTime();

        Advance(Silence);
        recorder.Connection!.Abort();

        await Expect.UntilAsync(() => !app.Tracker.IsOnline("ann"), "ann to leave");
        Assert.Equal(Silence, app.Tracker.Clock.GetUtcNow() - await app.Tracker.LastSeenAsync("ann"));
    }

    private void Advance(TimeSpan time)
    {
        _nodeClock.Advance(time);
        _serverClock.Advance(time);
    }

    private Task<HubApp> StartAsync(HangingAuthorizer? authorizer = null) =>
        HubApp.StartInMemoryAsync("presence.leave-grace = 0 s", authorizer: authorizer, add: services =>
        {
            services.AddPresenceTracker(options => options.TimeProvider = _nodeClock);
            services.AddSingleton<TimeProvider>(_serverClock).AddSingleton<ConnectionRecorder>();
            services.AddServerSideBlazor().AddPresence();
            services.AddSignalR(hub => hub.AddFilter<ConnectionRecorder>());
        });

    private sealed class ConnectionRecorder : IHubFilter
    {
        public HubCallerContext? Connection { get; private set; }

        public Func<Task> Disconnected { get; set; } = () => Task.CompletedTask;

        public Task OnDisconnectedAsync(
            HubLifetimeContext context,
            Exception? exception,
            Func<HubLifetimeContext, Exception?, Task> next
        ) => Task.WhenAll(Disconnected(), next(context, exception));

        public Task OnConnectedAsync(HubLifetimeContext context, Func<HubLifetimeContext, Task> next)
        {
            Connection = context.Context;
            return next(context);
        }
    }
}
