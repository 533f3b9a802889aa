using System.Globalization;
using System.Threading.Channels;

namespace PresenceTracker.Tests.SignalR.Hubs;

public sealed class OtherProtocolTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task A_MessagePack_client_can_use_its_own_types_for_metas_states_and_diffs()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddSignalR().AddMessagePackProtocol());
        await using var game = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).AddMessagePackProtocol().Build();
        var states = Channel.CreateUnbounded<Dictionary<string, Listed>>();
        var diffs = Channel.CreateUnbounded<Change>();
        var friends = Channel.CreateUnbounded<string[]>();
        game.On<string, Dictionary<string, Listed>>("presence_state", (_, state) => states.Writer.TryWrite(state));
        game.On<string, Change>("presence_diff", (_, diff) => diffs.Writer.TryWrite(diff));
        game.On<string[]>("keys_state", online => friends.Writer.TryWrite(online));
        await game.StartAsync().InTime();
        await using var page = await SignalRClient.ConnectAsync(app);

        var @ref = await game.InvokeAsync<string>(
                "Join",
                Room,
                "Ann",
                new Player
                {
                    name = "Änn",
                    level = 7,
                    at = [1.5, -2],
                }
            )
            .InTime();
        var ann = Assert.Single((await states.Reader.ReadAsync().AsTask().InTime())["Ann"].metas);
        Assert.Equal(("Änn", 7, -2, @ref), (ann.name, ann.level, ann.at[1], ann.phx_ref));
        Assert.Equal("""{"name":"Änn","level":7,"at":[1.5,-2]}""", Assert.Single(app.Tracker.List(Room)).Meta.ToString());

        Assert.Equal(["Ann", "bob"], (await page.JoinAndReadStateAsync(Room, "bob", new { name = "Bob" })).Keys);
        Assert.Equal("Bob", Assert.Single((await diffs.Reader.ReadAsync().AsTask().InTime()).joins["bob"].metas).name);
        await game.InvokeAsync<string>("Update", Room, new Player { name = "Ann", level = 8 }).InTime();
        Assert.Equal(
            8,
            (await page.NextDiffAsync())
                .Data.GetProperty("joins")
                .GetProperty("Ann")
                .GetProperty("metas")[0]
                .GetProperty("level")
                .GetInt32()
        );
        Assert.Equal(
            ["Ann", "bob"],
            (await game.InvokeAsync<Dictionary<string, Listed>>("List", Room).InTime()).Keys.Order(StringComparer.Ordinal)
        );
        await game.InvokeAsync("SubscribeKeys", (string[])["bob", "carol"]).InTime();
        Assert.Equal(["bob"], await friends.Reader.ReadAsync().AsTask().InTime());
        await game.InvokeAsync("Leave", Room).InTime();
        Assert.Equal(["Ann"], (await page.NextDiffAsync()).Leaves);
    }

    [Fact]
    public async Task A_MessagePack_client_may_send_null_metas_and_payloads_but_not_invalid_metas()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddSignalR().AddMessagePackProtocol());
        await using var game = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).AddMessagePackProtocol().Build();
        await game.StartAsync().InTime();

        var refused = await Assert.ThrowsAsync<HubException>(() => game.InvokeAsync("Join", Room, "ann", new[] { 1 }).InTime());
        await Assert.ThrowsAsync<HubException>(() => game.InvokeAsync("Join", Room, "ann", new { x = double.NaN }).InTime());
        Assert.Contains("meta", refused.Message, StringComparison.Ordinal);
        await game.InvokeAsync<string>("Join", Room, "ann", null).InTime();
        Assert.Equal(["ann"], app.Tracker.List(Room).Keys);

        await using var room = await app.Tracker.SubscribeMessagesAsync(Room);
        await game.InvokeAsync("SendToTopic", Room, "typing", null).InTime();
        await using var messages = room.Messages().GetAsyncEnumerator();
        Assert.True(await messages.MoveNextAsync().AsTask().InTime());
        Assert.Equal(("typing", "null"), (messages.Current.Name, Encoding.UTF8.GetString(messages.Current.Payload.Span)));
    }

    [Fact]
    public async Task A_MessagePack_call_that_is_too_deep_gets_an_error_that_names_the_limit()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddSignalR().AddMessagePackProtocol());
        await using var game = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).AddMessagePackProtocol().Build();
        await game.StartAsync().InTime();
        var deep = Enumerable.Range(0, 70).Aggregate((object)1, (inner, _) => new[] { inner });

        var refused = await Assert.ThrowsAsync<HubException>(() => game.InvokeAsync("SendToTopic", Room, "deep", deep).InTime());

        Assert.Matches("TooLargeHubException: .*at most 64 levels", refused.Message);
    }

    [Fact]
    public async Task A_MessagePack_client_receives_payloads_with_duplicate_properties_or_maximum_depth()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddSignalR().AddMessagePackProtocol());
        await using var game = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).AddMessagePackProtocol().Build();
        var messages = Channel.CreateUnbounded<Dictionary<string, object>>();
        game.On<string, Dictionary<string, object>>("presence_message", (_, message) => messages.Writer.TryWrite(message));
        await game.StartAsync().InTime();
        await game.InvokeAsync("ListenToTopic", Room).InTime();

        await app.Tracker.PublishAsync(Room, "twice", "{\"a\":1,\"a\":2}"u8.ToArray());
        await app.Tracker.PublishAsync(Room, "deep", Encoding.UTF8.GetBytes(new string('[', 61) + new string(']', 61)));

        var twice = Assert.IsType<Dictionary<object, object>>((await messages.Reader.ReadAsync().AsTask().InTime())["payload"]);
        Assert.Equal(2, Convert.ToInt32(twice["a"], CultureInfo.InvariantCulture));
        Assert.Equal("deep", (await messages.Reader.ReadAsync().AsTask().InTime())["name"]);
    }

    [Fact]
    public async Task Calls_over_the_Newtonsoft_protocol_are_rejected_with_the_reason()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services => services.AddSignalR().AddNewtonsoftJsonProtocol());
        await using var client = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).Build();
        await client.StartAsync().InTime();

        var refused = await Assert.ThrowsAsync<HubException>(() => client.InvokeAsync("Watch", Room).InTime());

        Assert.EndsWith(
            "The hub protocol NewtonsoftJsonHubProtocol is not supported. Use SignalR's JSON or MessagePack protocol.",
            refused.Message,
            StringComparison.Ordinal
        );
    }

#pragma warning disable CA1051, IDE1006, SA1300 // Public fields with the wire names, as is common in game clients.
    public class Player
    {
        public string name = "";
        public int level;
        public double[] at = [];
    }

    public sealed class ListedPlayer : Player
    {
        public string phx_ref = "";
    }

    public sealed class Listed
    {
        public ListedPlayer[] metas = [];
    }

    public sealed class Change
    {
        public Dictionary<string, Listed> joins = [];
        public Dictionary<string, Listed> leaves = [];
    }
#pragma warning restore CA1051, IDE1006, SA1300
}
