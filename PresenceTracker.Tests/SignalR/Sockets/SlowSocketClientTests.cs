using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.SignalR.Sockets;

public sealed class SlowSocketClientTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_stalled_client_delays_no_other_client_and_catches_up_when_it_resumes()
    {
        // On real time, a busy machine would reach the timeouts for a stalled or silent client first.
        await using var node = await HostNode.StartAsync(services => services.AddSingleton<TimeProvider>(new FakeTimeProvider()), []);
        using var fast = await SocketClient.ConnectAsync(node.Url);
        using var slow = await SocketClient.ConnectSlowAsync(node.Url);
        await slow.SendAsync($$"""["1","1","{{Room}}","phx_join",{}]""");
        await fast.JoinAsync(Room, "{}", "{}");

        // Send enough to fill all of the slow client's buffers. The fast client reads each change before the next.
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        var filler = new string('x', 3_900);
        var updates = 0;
        for (var bytes = 0L; bytes < 24_000_000; updates++)
        {
            await node.Tracker.TrackOrUpdateAsync(Room, "bob", owner, new { updates, filler });
            bytes += (await fast.ReadAsync())!.Length;
        }

        await node.Tracker.TrackAsync(Room, "last", owner);
        Assert.Contains("last", await fast.ReadAsync(), StringComparison.Ordinal);
        Assert.Contains("phx_reply", await slow.ReadAsync(), StringComparison.Ordinal);
        var clientList = ClientPresenceList.Of(JsonNode.Parse((await slow.ReadRawAsync())!)![4]!.AsObject());
        while (!clientList.Lists("last"))
        {
            clientList.Apply(JsonNode.Parse((await slow.ReadRawAsync())!)![4]!.AsObject());
        }

        Assert.InRange(clientList.Diffs, 1, updates - 1);
        Assert.Equal(["bob", "last"], clientList.Refs.Keys);
        Assert.Equal(node.Tracker.GetByKey(Room, "bob").Select(presence => presence.Ref), clientList.Refs["bob"]);
    }

    [Fact]
    public async Task A_client_that_reads_nothing_for_30_s_is_dropped_and_leaves()
    {
        var time = new FakeTimeProvider();
        await using var app = await HubApp.StartAsync("presence.leave-grace = 0 s", add: services =>
            services.AddSingleton<TimeProvider>(time)
        );
        using var fast = await SocketClient.ConnectAsync(app.Url);
        using var slow = await SocketClient.ConnectSlowAsync(app.Url);
        await slow.SendAsync($$"""["1","1","{{Room}}","phx_join",{"key":"slow"}]""");
        await Expect.UntilAsync(() => app.Tracker.List(Room).Contains("slow"), "the slow client is listed");
        await fast.JoinAsync(Room);

        // Fill all buffers, so that a send is blocked before the fake clock advances.
        var owner = Owner.Lease(TimeSpan.FromHours(1));
        var filler = new string('x', 3_900);
        for (var bytes = 0L; bytes < SmallBufferConnection.OverflowBytes; )
        {
            await app.Tracker.TrackOrUpdateAsync(Room, "bob", owner, new { bytes, filler });
            bytes += (await fast.ReadAsync())!.Length;
        }

        time.Advance(TimeSpan.FromSeconds(29));
        await app.Tracker.TrackAsync(Room, "eve", owner);
        Assert.Contains("\"eve\"", await fast.ReadAsync(), StringComparison.Ordinal);
        Assert.Contains("slow", app.Tracker.List(Room).Keys);
        time.Advance(TimeSpan.FromSeconds(1));

        await fast.ExpectAsync(
            $$$$$"""["1",null,"{{{{{Room}}}}}","presence_diff",{"joins":{},"leaves":{"slow":{"metas":[{"phx_ref":"*"}]}}}]"""
        );
    }

    [Fact]
    public async Task The_wait_for_a_slow_reply_does_not_count_as_the_clients_silence()
    {
        var (time, gate) = (new FakeTimeProvider(), new TaskCompletionSource());
        await using var app = await HubApp.StartInMemoryAsync();
        await using var slow = MemoryWebSocket.Open(app, isVersion1: false, time);
        slow.Gate = gate.Task;
        time.Advance(TimeSpan.FromSeconds(45));
        slow.Receive("""[null,"first","phoenix","heartbeat",{}]""");
        await slow.Sending.InTime();

        time.Advance(TimeSpan.FromSeconds(20));
        gate.SetResult();
        slow.Receive("""[null,"second","phoenix","heartbeat",{}]""");

        Assert.Contains("first", (await slow.SentAsync()).Text, StringComparison.Ordinal);
        Assert.Contains("second", (await slow.SentAsync()).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("phx_leave", "{}")]
    [InlineData("phx_join", """{"key":"__proto__"}""")]
    public async Task A_leave_takes_effect_while_a_send_to_the_client_is_blocked(string name, string parameters)
    {
        var gate = new TaskCompletionSource();
        await using var app = await HubApp.StartAsync();
        await using var slow = MemoryWebSocket.Open(app, isVersion1: false, new FakeTimeProvider());
        slow.Receive($$"""["1","1","{{Room}}","phx_join",{"key":"slow"}]""");
        Assert.Contains("phx_reply", (await slow.SentAsync()).Text, StringComparison.Ordinal);
        Assert.Contains("presence_state", (await slow.SentAsync()).Text, StringComparison.Ordinal);
        slow.Gate = gate.Task;
        await app.Tracker.PublishAsync(Room, "bell", 1);
        await slow.Sending.InTime();

        slow.Receive($"[\"1\",\"2\",\"{Room}\",\"{name}\",{parameters}]");

        await Expect.UntilAsync(() => app.Tracker.List(Room).KeyCount == 0, "the slow client to be gone");
        gate.SetResult();
    }
}
