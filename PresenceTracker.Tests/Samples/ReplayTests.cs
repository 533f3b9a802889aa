using PresenceTracker.Tests.Data;
using Replay;

namespace PresenceTracker.Tests.Samples;

public sealed class ReplayTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Nodes_match_the_trace_after_each_of_two_replays()
    {
        await using var a = await HubApp.StartAsync();
        await using var b = await HubApp.StartAsync(first: a);
        var options = new ReplayOptions([a.Url, b.Url], Speed: null, Days: 3);
        using var output = new StringWriter();

        Assert.True(await new Player(options, output).RunAsync().WaitAsync(WaitTimeout), output.ToString());
        AssertListsMatchTrace(a, options.Days);
        AssertListsMatchTrace(b, options.Days);
        Assert.Equal(2, Rooms2014.Rooms.SelectMany(room => a.Tracker.List(room)).Select(presence => presence.Node).Distinct().Count());

        Assert.True(await new Player(options with { Days = 1 }, output).RunAsync().WaitAsync(WaitTimeout), output.ToString());
        AssertListsMatchTrace(b, days: 1);
    }

    [Fact]
    public async Task Replay_needs_the_API_key_of_a_protected_node()
    {
        await using var node = await HostNode.StartAsync("--api-key", "secret");
        var options = ReplayOptions.Parse(["--nodes", node.Url.AbsoluteUri, "--days", "1"]);

        var refused = await Assert.ThrowsAsync<ReplayException>(() =>
            new Player(options, TextWriter.Null).RunAsync().WaitAsync(WaitTimeout)
        );

        Assert.Contains("401", refused.Message, StringComparison.Ordinal);
        using var output = new StringWriter();
        options = ReplayOptions.Parse(["--nodes", node.Url.AbsoluteUri, "--days", "1", "--api-key", "secret"]);
        Assert.True(await new Player(options, output).RunAsync().WaitAsync(WaitTimeout), output.ToString());
    }

    [Fact]
    public async Task Completing_a_lane_that_has_failed_does_not_hide_its_error()
    {
        await using var app = await HubApp.StartAsync();
        using var node = new Replay.Node(app.Url, apiKey: null);
        var lane = new Lane(initialNode: 0, [node]);
        await lane.AddAsync(new(default, new(Room: new('x', 1000), User: "ann"), IsJoin: true));
        await Assert.ThrowsAsync<ReplayException>(() => lane.RunAsync().InTime());

        Assert.Null(Record.Exception(lane.Complete));
    }

    [Fact]
    public async Task Replay_reports_a_listed_user_who_is_not_in_the_trace()
    {
        await using var a = await HubApp.StartAsync();
        await a.Tracker.TrackAsync("room00", "unexpected", Owner.Connection("c"), new { device = "irc" });
        await a.Tracker.TrackAsync("room01", "guest", Owner.Connection("c"), new { device = "phone" });
        using var output = new StringWriter();

        var player = new Player(new ReplayOptions([a.Url], Speed: null, Days: 1), output) { WaitTimeout = TimeSpan.FromMilliseconds(100) };

        Assert.False(await player.RunAsync().WaitAsync(WaitTimeout));
        Assert.Contains("room00: wrongly lists 1 users: unexpected", output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Duplicate_join_or_unmatched_leave_is_an_error()
    {
        var alice = Json("""{"alice":{"metas":[{"device":"irc","phx_ref":"1"}]}}""");
        var empty = Json("{}");
        var state = RoomState.Of(alice);

        Assert.Equal("reported a duplicate join of alice (1)", state.Apply(Diff(alice, empty)));
        Assert.Null(state.Apply(Diff(empty, alice)));
        Assert.Equal("reported a leave of alice, who was not present (1)", state.Apply(Diff(empty, alice)));
        Assert.True(state.IsEqualTo(RoomState.Of(empty)));
    }

    [Fact]
    public async Task Unreachable_node_is_reported_as_not_responding()
    {
        var options = new ReplayOptions([new Uri($"http://127.0.0.1:{FreePorts.Take()}")], Speed: null, Days: 1);

        var error = await Assert.ThrowsAsync<ReplayException>(() => new Player(options, TextWriter.Null).RunAsync());

        Assert.Contains("is not responding", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--nodes", "127.0.0.1:5000")]
    [InlineData("--speed", "0")]
    [InlineData("--days", "")]
    [InlineData("--api-key", "")]
    [InlineData("--api-key", "two\nlines")]
    [InlineData("--fast", "1")]
    public void Invalid_argument_is_rejected_by_name(string name, string value) =>
        Assert.Contains(name, Assert.Throws<ReplayException>(() => ReplayOptions.Parse([name, value])).Message, StringComparison.Ordinal);

    private static void AssertListsMatchTrace(HubApp app, int days)
    {
        var expected = ExpectedRooms.Of(Rooms2014.Events().TakeWhile(e => e.Day < days));
        Assert.All(Rooms2014.Rooms, room => Assert.Equal(expected.UsersOf(room), app.Tracker.List(room).Keys));
    }

    private static JsonElement Diff(JsonElement joins, JsonElement leaves) => JsonSerializer.SerializeToElement(new { joins, leaves });

    private static JsonElement Json(string text) => JsonDocument.Parse(text).RootElement;
}
