using System.Text.Json.Serialization;
using System.Threading.Channels;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>Typed metas and payloads in the .NET client.</summary>
public sealed class ClientJsonTests : WebServerTest
{
    private enum Team
    {
        Red,
        Blue,
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_JSON_options_of_the_client_apply_to_metas_and_messages_over_both_protocols(bool usesMessagePack)
    {
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync(add: services => services.AddSignalR().AddMessagePackProtocol()));
        var builder = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub);
        if (usesMessagePack)
            builder.AddMessagePackProtocol();
        var json = new JsonSerializerOptions { Converters = { new JsonStringEnumConverter() } };
        var client = DisposeAfterTest(new PresenceHubClient(builder.Build(), new() { JsonSerializerOptions = json }));
        var room = new PresenceRoom(client, Room);
        var messages = MessagesOf(room);
        var player = new Player(Team.Blue, IsIdle: true, Score: long.MaxValue, Speed: 1.5);
        client.Friends.Add("ann");
        client.Start();

        await room.JoinAsync("ann", player with { Team = Team.Red }).InTime();
        await room.UpdateAsync<Player>(me => me with { Team = Team.Blue }).InTime();
        await room.SendAsync("team", new[] { player, null }).InTime();

        await Expect.UntilAsync(() => room.Keys["ann"].Metas[0].As<Player>() == player, "the update");
        Assert.StartsWith("""{"Team":"Blue",""", $"{app.Tracker.GetByKey(Room, "ann")[0].Meta}", StringComparison.Ordinal);
        Assert.Equal([player, null], (await messages.ReadAsync().AsTask().InTime()).As<List<Player?>>());
        await Expect.UntilAsync(() => client.Friends.Online.Contains("ann"), "the friends list");
        Assert.NotNull((await client.Friends.LastSeenAsync("ann", "unknown").InTime())["ann"]);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Half_of_an_emoji_is_sent_as_the_replacement_character(bool usesMessagePack, bool isParsedJson)
    {
        const string Replaced = "Ann \uFFFD";
        var cut = "Ann 😀"[..5];
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync(add: services => services.AddSignalR().AddMessagePackProtocol()));
        var builder = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub);
        if (usesMessagePack)
            builder.AddMessagePackProtocol();
        var client = DisposeAfterTest(new PresenceHubClient(builder.Build()));
        var room = new PresenceRoom(client, cut);
        var messages = MessagesOf(room);
        var expected = new Dictionary<string, string> { [Replaced] = Replaced, ["whole"] = @"😀 \ud83d" };
        object json = isParsedJson
            ? JsonElement.Parse("""{"Ann \ud83d":"Ann \uDE00","whole":"\ud83d\ude00 \\ud83d"}""")
            : new Dictionary<string, string>(expected.Skip(1)) { [cut] = cut };
        client.Start();

        await room.JoinAsync(cut, json).InTime();
        await room.SendAsync(cut, new[] { json }).InTime();

        await Expect.UntilAsync(() => room.Keys.ContainsKey(Replaced), "the list");
        Assert.Equal(expected, app.Tracker.GetByKey(Replaced, Replaced)[0].Meta.As<Dictionary<string, string>>());
        var message = await messages.ReadAsync().AsTask().InTime();
        Assert.Equal(Replaced, message.Name);
        Assert.Equal(expected, message.As<Dictionary<string, string>[]>()![0]);
    }

    [Theory]
    [InlineData(nameof(JsonNode))]
    [InlineData(nameof(JsonDocument))]
    [InlineData("member")]
    public async Task Half_of_an_emoji_in_a_parsed_node_or_document_is_sent_as_the_replacement_character(string form)
    {
        const string Cut = """{"name":"Ann \ud83d","tags":["\ude00","\ud83d\ude00",null,1.50]}""";
        var expected = JsonElement.Parse("""{"name":"Ann \ufffd","tags":["\ufffd","\ud83d\ude00",null,1.50]}""");
        var app = DisposeAfterTest(await HubApp.StartAsync());
        var client = DisposeAfterTest(new PresenceHubClient(new HubConnectionBuilder().WithUrl(app.Hub).Build()));
        var room = new PresenceRoom(client, Room);
        var messages = MessagesOf(room);
        using var document = JsonDocument.Parse(Cut);
        object json = form switch
        {
            nameof(JsonNode) => JsonNode.Parse(Cut)!,
            nameof(JsonDocument) => document,
            _ => new { Name = JsonNode.Parse(Cut)!["name"], Tags = JsonNode.Parse(Cut)!["tags"]!.AsArray() },
        };
        client.Start();

        await room.JoinAsync("ann", json).InTime();
        await room.SendAsync("profile", json).InTime();

        Assert.True(JsonElement.DeepEquals(expected, app.Tracker.GetByKey(Room, "ann")[0].Meta.As<JsonElement>()));
        Assert.True(JsonElement.DeepEquals(expected, (await messages.ReadAsync().AsTask().InTime()).Payload));
    }

    [Fact]
    public async Task Payloads_use_the_converters_of_the_connection_if_the_client_has_no_options()
    {
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync());
        var connection = InMemoryServers
            .ConnectionBuilder()
            .WithUrl(app.Hub)
            .AddJsonProtocol(json => json.PayloadSerializerOptions.Converters.Add(new JsonStringEnumConverter()))
            .Build();
        var client = DisposeAfterTest(new PresenceHubClient(connection));
        var room = new PresenceRoom(client, Room);
        var messages = MessagesOf(room);
        client.Start();

        await room.JoinAsync("ann", new { Team = Team.Blue }).InTime();
        await room.SendAsync("team", new { Team = Team.Blue }).InTime();

        Assert.Equal("""{"team":1}""", $"{app.Tracker.GetByKey(Room, "ann")[0].Meta}");
        Assert.Equal("""{"team":"Blue"}""", $"{(await messages.ReadAsync().AsTask().InTime()).Payload}");
    }

    [Theory]
    [InlineData("""{"isIdle":true}""", true)]
    [InlineData("""{"isIdle":"yes"}""", false)]
    [InlineData("""{"speed":-1}""", false)]
    [InlineData("null", false)]
    public void TryAs_returns_false_for_JSON_that_does_not_match_the_type(string json, bool matches)
    {
        Assert.Equal(matches, new ListedMeta("ref", JsonElement.Parse(json)).TryAs<Player>(out _));
        Assert.Equal(matches, new RoomMessage("name", JsonElement.Parse(json), "ann").TryAs<Player>(out _));
    }

    [Fact]
    public void A_meta_is_read_without_the_fields_of_the_server_if_its_type_rejects_them()
    {
        var meta = new ListedMeta("ref", JsonElement.Parse("""{"score":1,"phx_ref":"ref"}"""));

        Assert.Equal(["score"], meta.As<Dictionary<string, int>>().Keys);
        Assert.True(meta.TryAs<Dictionary<string, int>>(out _));
        Assert.Equal(["score", "phx_ref"], meta.As<Dictionary<string, object>>().Keys);
    }

    private static ChannelReader<RoomMessage> MessagesOf(PresenceRoom room)
    {
        var messages = Channel.CreateUnbounded<RoomMessage>();
        room.MessageReceived += message => messages.Writer.TryWrite(message);
        return messages;
    }

    private sealed record Player(Team Team, bool IsIdle, long Score, double Speed)
    {
        public double Speed { get; } = Speed >= 0 ? Speed : throw new ArgumentOutOfRangeException(nameof(Speed));
    }
}
