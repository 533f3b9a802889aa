using System.Net.WebSockets;
using System.Reflection;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Routing;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.SignalR.Sockets;

namespace PresenceTracker.Tests.Timeouts;

/// <summary>"Lost clients" in docs/reference/timeouts.md, as another client sees them.</summary>
public sealed class LostClientTimeTests : VirtualNodesTest
{
    private const string Ann = "ann";
    private const string PhoenixJoin = $$"""["1","1","{{Room}}","phx_join",{"key":"{{Ann}}"}]""";

    private HubApp _app = null!;
    private Screen _screen = null!;

    [Fact]
    public async Task A_closed_page_leaves_after_the_leave_grace_of_3_s()
    {
        await StartAsync();
        var page = await JoinHubAsync();
        await using var room = await _app.Tracker.SubscribeAsync(Room);

        await page.DisposeAsync();

        Assert.Equal(Seconds(3), await UntilAnnLeavesAsync());
        Assert.Equal(LeaveReason.ConnectionLost, (await room.NextEventAsync()).Reason);
    }

    [Fact]
    public async Task A_closed_Blazor_page_leaves_at_once()
    {
        await StartAsync(services => services.AddServerSideBlazor().AddPresence());
        await using var page = new BlazorPage(_app.Services, Ann);
        await page.ConnectAsync();
        await Time.RunAsync(page.Presence.JoinAsync(Room));
        await Time.UntilAsync(() => _screen.Shows(Ann));

        await page.CloseAsync().InTime();

        Assert.Equal(TimeSpan.Zero, await UntilAnnLeavesAsync());
    }

    [Fact]
    public async Task A_reloaded_page_stays_listed_and_its_old_presence_ends_within_3_s()
    {
        await StartAsync();
        var page = await JoinHubAsync();
        var old = _screen.RefsOf(Ann).Single();

        await page.DisposeAsync();
        await Time.AdvanceAsync(Seconds(2.9));
        Assert.True(_screen.Shows(Ann));
        await JoinHubAsync();

        Assert.InRange(await Time.UntilAsync(() => !_screen.RefsOf(Ann).Contains(old)), TimeSpan.Zero, Seconds(0.1));
        Assert.True(_screen.Shows(Ann));
        await Time.AdvanceAsync(Seconds(5));
        Assert.Single(_screen.RefsOf(Ann));
    }

    [Theory]
    [InlineData(null, 34)]
    [InlineData(10, 14)]
    public async Task A_silent_hub_client_leaves_after_the_client_timeout_and_the_leave_grace(int? timeoutSeconds, int seconds)
    {
        await StartAsync(services =>
        {
            if (timeoutSeconds is { } timeout)
                services.AddSignalR().AddHubOptions<PresenceHub>(hub => hub.ClientTimeoutInterval = Seconds(timeout));
        });
        using var heartbeat = MoveSignalRToVirtualTime();
        await Time.AdvanceAsync(Seconds(0.001));
        using var socket = await InMemoryServers.ConnectAsync(_app.Hub, [], [], default).InTime();

        // SignalR starts the timeout when it receives the client's first ping.
        foreach (
            var record in new[]
            {
                """{"protocol":"json","version":1}""",
                """{"type":6}""",
                $$"""{"type":1,"target":"Join","arguments":["{{Room}}","{{Ann}}",null]}""",
            }
        )
        {
            await socket.SendAsync(Encoding.UTF8.GetBytes(record + '\u001e'), WebSocketMessageType.Text, endOfMessage: true, default);
        }

        await Time.UntilAsync(() => _screen.Shows(Ann));

        Assert.InRange(await UntilAnnLeavesAsync(), Seconds(seconds - 1), Seconds(seconds));
    }

    /// <summary>
    /// SignalR measures this timeout on real time, and then closes the connection. <c>SlowHubClientTests</c> shows that with a shorter one.
    /// </summary>
    [Fact]
    public async Task A_hub_client_that_stops_reading_has_a_send_timeout_of_10_s()
    {
        await StartAsync();

        var options = _app
            .Services.GetRequiredService<EndpointDataSource>()
            .Endpoints.OfType<RouteEndpoint>()
            .Single(endpoint => endpoint.RoutePattern.RawText == $"{_app.Hub.AbsolutePath}/negotiate")
            .Metadata.GetMetadata<HttpConnectionDispatcherOptions>();

        Assert.Equal(Seconds(10), options?.TransportSendTimeout);
    }

    [Fact]
    public async Task A_silent_socket_client_leaves_after_63_s()
    {
        await StartAsync();
        await JoinSocketAsync();

        Assert.Equal(Seconds(63), await UntilAnnLeavesAsync());
    }

    [Fact]
    public async Task A_socket_client_that_stops_reading_delays_no_other_client_and_leaves_after_33_s()
    {
        await StartAsync();
        var socket = await JoinSocketAsync();
        socket.Gate = new TaskCompletionSource().Task;

        foreach (var key in new[] { "bob", "cy", "dan" })
        {
            await _app.Tracker.TrackAsync(Room, key, LongLease).InTime();
            Assert.Equal(TimeSpan.Zero, await Time.UntilAsync(() => _screen.Shows(key)));
        }

        Assert.Equal(Seconds(33), await UntilAnnLeavesAsync());
    }

    [Theory]
    [InlineData(0, 18)]
    [InlineData(100, 28)]
    [InlineData(700, 63)]
    public async Task A_long_polling_client_that_stops_polling_leaves_after_18_to_63_s(int responseKilobytes, int seconds)
    {
        await StartAsync();
        var meta = Metas.From(new { text = new string('x', 4_000) });
        for (var user = 0; user < responseKilobytes / 4; user++)
            await _app.Tracker.TrackAsync(Room, $"user {user}", LongLease, meta).InTime();
        await Time.AdvanceAsync(Seconds(1));
        var token = await LongPollTests.OpenAsync(_app.Http);
        await LongPollTests.PostAsync(_app.Http, token, PhoenixJoin);
        await Time.UntilAsync(() => _screen.Shows(Ann));

        while (!(await LongPollTests.PollAsync(_app.Http, token)).ToJsonString().Contains("presence_state", StringComparison.Ordinal)) { }

        Assert.Equal(Seconds(seconds), await UntilAnnLeavesAsync());
    }

    [Fact]
    public async Task A_lease_ends_its_duration_after_the_last_renewal()
    {
        await StartAsync();
        await _app.PutAsync(Room, Ann, query: "?lease=30s");
        await Time.AdvanceAsync(Seconds(20));

        await _app.PutAsync(Room, Ann, query: "?lease=30s");

        Assert.Equal(Seconds(30), await UntilAnnLeavesAsync());
    }

    private async Task StartAsync(Action<IServiceCollection>? add = null) => _screen = await WatchAsync(_app = await StartAppAsync(add));

    private Task<TimeSpan> UntilAnnLeavesAsync() => Time.UntilAsync(() => !_screen.Shows(Ann));

    private async Task<SignalRClient> JoinHubAsync()
    {
        var client = DisposeAfterTest(await SignalRClient.ConnectAsync(_app));
        await Time.RunAsync(client.JoinAsync(Room, Ann));
        await Time.UntilAsync(() => _screen.Shows(Ann));
        return client;
    }

    private async Task<MemoryWebSocket> JoinSocketAsync()
    {
        // The clock does not see the threads of the test's synchronization context.
        var socket = DisposeAfterTest(await Task.Run(() => MemoryWebSocket.Open(_app, isVersion1: false, Time)));
        socket.Receive(PhoenixJoin);
        await Time.UntilAsync(() => _screen.Shows(Ann));
        return socket;
    }

    /// <summary>SignalR checks the timeouts of its connections once a second. It has no public way to replace its clock.</summary>
    /// <returns>The timer of these checks. Only later connections get the new clock.</returns>
    private ITimer MoveSignalRToVirtualTime()
    {
        var handler = _app.Services.GetRequiredService<HubConnectionHandler<PresenceHub>>();
        typeof(HubConnectionHandler<PresenceHub>)
            .GetProperty(nameof(TimeProvider), BindingFlags.Instance | BindingFlags.NonPublic)!
            .SetValue(handler, Time);
        var manager = typeof(HttpConnectionDispatcherOptions).Assembly.GetType(
            "Microsoft.AspNetCore.Http.Connections.Internal.HttpConnectionManager"
        )!;
        var scan = manager.GetMethod("Scan")!.CreateDelegate<Action>(_app.Services.GetRequiredService(manager));
        return Time.CreateTimer(_ => scan(), state: null, Seconds(1), Seconds(1));
    }
}
