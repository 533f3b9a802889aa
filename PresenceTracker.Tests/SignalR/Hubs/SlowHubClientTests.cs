using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.SignalR.Sending;

namespace PresenceTracker.Tests.SignalR.Hubs;

public sealed class SlowHubClientTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_large_list_result_counts_against_the_budget_until_the_client_has_read_it()
    {
        await using var app = await HubApp.StartAsync();

        // The budget for large payloads that SignalR buffers for one connection.
        var copies = app.Services.GetRequiredService<SessionRegistry>().Budget.Copies;
        var meta = Metas.From(new { text = new string('x', 2_000) });
        await app.Tracker.TrackManyAsync([
            .. Enumerable.Range(0, 500).Select(n => new TrackRequest(Room, $"u{n}", Owner.Connection("c"), meta)),
        ]);
        using var slow = await Listener.OpenAsync(app.Url, SignalR.Sending.Transport.Hub, ["other"], hasSmallBuffer: true);

        await slow.CallAsync("List", Room);

        Assert.True(await slow.ReadUntilAsync("xxxx"));
        Assert.InRange(copies.Bytes, 2_000_000, 2_200_000);
        await slow.EchoAsync("the end");
        Assert.True(await slow.ReadUntilAsync("the end"));
        await Expect.UntilAsync(() => copies.Bytes == 0, "the memory to be released");
    }

    [Fact]
    public async Task A_stalled_client_does_not_delay_others_and_later_catches_up()
    {
        await using var app = await HubApp.StartAsync("presence.subscriber-queue = 8", map: app =>
            app.MapHub<PresenceHub>("/patient", options => options.TransportSendTimeout = TimeSpan.FromHours(1))
        );
        await using var fast = await SignalRClient.ConnectAsync(app);
        await fast.JoinAndReadStateAsync(Room, "fast");
        using var slow = await RawHubSocket.ConnectAsync(new Uri(app.Url, "/patient"));
        await slow.InvokeAsync("Join", Room, "slow", null);
        Assert.Equal(["slow"], (await fast.NextDiffAsync()).Joins);

        // Overflow all buffers of the slow client. The fast client reads each change before the next one, which prevents batching.
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        var filler = new string('x', 3_000);
        var updates = 0;
        for (var bytes = 0L; bytes < SmallBufferConnection.OverflowBytes; updates++)
        {
            await app.Tracker.TrackOrUpdateAsync(Room, "bob", owner, new { updates, filler });
            bytes += (await fast.NextDiffAsync()).Data.GetRawText().Length;
        }

        var clientList = new ClientPresenceList();
        await app.Tracker.TrackAsync(Room, "last", owner);
        while (!clientList.Lists("last"))
        {
            clientList.Apply(await slow.ReadAsync());
        }

        Assert.InRange(clientList.Diffs, 1, updates - 1);
        clientList.AssertEqualTo(app.Tracker.List(Room));
        Assert.Equal(["last"], (await fast.NextDiffAsync()).Joins);
    }

    /// <summary>SignalR's TransportSendTimeout, 10 s by default, also applies to presence events.</summary>
    [Fact]
    public async Task A_client_that_stalls_for_the_send_timeout_is_disconnected_and_leaves()
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await using var app = await HubApp.StartAsync("presence.leave-grace = 0 s", map: app =>
            app.MapHub<PresenceHub>("/impatient", options => options.TransportSendTimeout = TimeSpan.FromSeconds(1))
        );
        await using var fast = await SignalRClient.ConnectAsync(app);
        await fast.JoinAndReadStateAsync(Room, "fast");
        using var slow = await RawHubSocket.ConnectAsync(new Uri(app.Url, "/impatient"));
        await slow.InvokeAsync("Join", Room, "slow", null);
        Assert.Equal(["slow"], (await fast.NextDiffAsync()).Joins);

        // Keep writing until the slow client's buffers are full and the send times out.
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        var filler = new string('x', 3_000);
        var hasLeft = false;
        for (var updates = 0; !hasLeft; updates++)
        {
            await app.Tracker.TrackOrUpdateAsync(Room, "bob", owner, new { updates, filler });
            hasLeft = (await fast.NextDiffAsync()).Leaves.Contains("slow");
            Assert.False(timeout.IsCancellationRequested, $"the client is still there after {updates} updates");
        }

        Assert.DoesNotContain("slow", app.Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task A_stalled_client_leaves_when_it_aborts_its_connection()
    {
        await using var app = await HubApp.StartAsync("presence.leave-grace = 0 s, presence.subscriber-queue = 8");
        using var slow = await RawHubSocket.ConnectAsync(app.Hub);
        await slow.InvokeAsync("Join", Room, "slow", null);
        await Expect.UntilAsync(() => app.Tracker.List(Room).Contains("slow"), "the client is listed");
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        var filler = new string('x', 3_000);
        for (var n = 0; n < 4_000; n++)
        {
            await app.Tracker.TrackOrUpdateAsync(Room, "bob", owner, new { n, filler });
        }

        slow.Dispose();

        await Expect.UntilAsync(() => !app.Tracker.List(Room).Contains("slow"), "the client to leave");
    }
}
