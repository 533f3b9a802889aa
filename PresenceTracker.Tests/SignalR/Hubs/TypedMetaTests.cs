using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Mvc;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;

namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>Typed metas and payloads in a web application: JSON options, invalid metas from clients, and metas in responses.</summary>
public sealed class TypedMetaTests : WebServerTest
{
    [Fact]
    public async Task Metas_and_messages_from_a_hub_round_trip_to_another_node()
    {
        var first = DisposeAfterTest(await HubApp.StartInMemoryAsync(add: UseGameJson, map: app => app.MapHub<GameHub>("/game")));
        var second = DisposeAfterTest(await HubApp.StartInMemoryAsync(first: first, add: UseGameJson));
        await using var room = await second.Tracker.SubscribeAsync(Room);
        await using var messages = await second.Tracker.SubscribeMessagesAsync(Room);
        await using var client = await SignalRClient.ConnectAsync(new Uri(first.Url, "/game"));

        await client.CallAsync(nameof(GameHub.Play));
        await first.Tracker.PublishAsync(Room, "mode", Gamer.Casual);

        var meta = (await room.NextEventAsync()).Presence.Meta;
        Assert.Equal((Gamer.RankedJson, Gamer.Ranked), ($"{meta}", meta.As<Gamer>()));
        var received = await messages.Messages().Take(2).ToListAsync().AsTask().InTime();
        Assert.Equal(Gamer.RankedJson, Encoding.UTF8.GetString(received[0].Payload.Span));
        Assert.Equal([Gamer.Ranked, Gamer.Casual], received.Select(message => message.As<Gamer>()));
    }

    [Fact]
    public async Task Metas_keep_the_JSON_options_after_a_shard_restarts()
    {
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync("presence.shards = 1", add: UseGameJson));
        await app.Tracker.TrackAsync(Room, "ann", Owner.Connection("c1"), Gamer.Ranked);

        await app.BreakShardAsync(0, crashes: 1);
        await Expect.UntilAsync(() => app.Tracker.List(Room).Single().Replica.Epoch == 1, "the shard to restart");

        Assert.Equal(Gamer.Ranked, Assert.Single(app.Tracker.List<Gamer>(Room)).Meta);
    }

    [Fact]
    public async Task The_authorizer_and_Blazor_use_the_JSON_options()
    {
        var app = DisposeAfterTest(await HubApp.StartInMemoryAsync(authorizer: new CopyModeAuthorizer(), add: services =>
            {
                UseGameJson(services);
                services.AddServerSideBlazor().AddPresence();
            }));
        await using var client = await SignalRClient.ConnectAsync(app);
        await using var page = new BlazorPage(app.Services);
        await page.ConnectAsync();

        await client.JoinAsync(Room, "ann", JsonElement.Parse(Gamer.RankedJson));
        await app.PutAsync(Room, "bob", Gamer.RankedJson);
        await page.Presence.JoinAsync(Room, "cat", Gamer.Ranked);

        const string stamped = """{"GAME_MODE":"Ranked","SEEN_MODE":"Ranked"}""";
        Assert.Equal([stamped, stamped, Gamer.RankedJson], app.Tracker.List(Room).Select(presence => $"{presence.Meta}"));
    }

    [Theory]
    [InlineData("""{"idle":"yes"}""")]
    [InlineData("""{"idle":true,"zoom":-1}""")]
    public async Task A_meta_of_another_type_is_skipped_by_OfMeta_and_rejected_by_RequireMeta(string json)
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(configure: options => options.RequireMeta<Gamer>().RequireMeta<Tab>("room:"))
        );
        await using var client = await SignalRClient.ConnectAsync(app);
        var invalid = JsonElement.Parse(json);

        await client.JoinAsync("lobby", "ann", invalid);
        await app.PutAsync("lobby", "bob", """{"idle":true}""");
        Assert.Equal([("bob", true)], app.Tracker.List("lobby").OfMeta<Tab>().Select(tab => (tab.Key, tab.Meta.Idle)));
        Assert.False(new TopicMessage(Room, "tab", Encoding.UTF8.GetBytes(json)).TryAs<Tab>(out _));

        var rejection = await Assert.ThrowsAsync<HubException>(() => client.JoinAsync(Room, "ann", invalid));
        Assert.Equal(PresenceErrorCodes.InvalidMeta, rejection.GetErrorCode());
        await client.JoinAsync(Room, "ann", new Tab(Idle: true, Zoom: 2));
        Assert.Contains("is not a valid Tab", await client.GetRejectionAsync("Update", Room, invalid), StringComparison.Ordinal);
        using var put = await app.Http.PutAsJsonAsync(WebServer.PathOf(Room, "bob", "?lease=1m"), invalid);
        Assert.Equal(HttpStatusCode.BadRequest, put.StatusCode);
        using var bulk = await app.Http.PostAsJsonAsync(
            "/api/presences?lease=1m",
            new
            {
                topic = Room,
                key = "bob",
                meta = invalid,
            }
        );
        Assert.Contains("is not a valid Tab", await bulk.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal(2, Assert.Single(app.Tracker.List<Tab>(Room)).Meta.Zoom);
    }

    [Fact]
    public async Task A_minimal_API_returns_and_accepts_a_meta_as_its_JSON()
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(map: web =>
            {
                web.MapPost("/users", (Tracker tracker, [FromBody] Meta meta) =>
                    tracker.TrackAsync(Room, "ann", Owner.Connection("c1"), meta)
                );
                web.MapGet("/users", (Tracker tracker) => tracker.List(Room).Select(presence => new { presence.Key, presence.Meta }));
                web.MapGet("/presences", (Tracker tracker) => tracker.List(Room));
            })
        );

        using var accepted = await app.Http.PostAsJsonAsync("/users", new { idle = true });
        using var rejected = await app.Http.PostAsJsonAsync("/users", "not an object");

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.BadRequest), (accepted.StatusCode, rejected.StatusCode));
        Assert.Equal("""[{"key":"ann","meta":{"idle":true}}]""", await app.Http.GetStringAsync("/users"));
        Assert.DoesNotContain("utf8", await app.Http.GetStringAsync("/presences"), StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public void A_source_generated_context_writes_metas_and_payloads_as_escaped_JSON()
    {
        var meta = Metas.Parse("""{"text":"</script>"}""");

        var metaJson = JsonSerializer.Serialize(meta, GameJson.Default.Meta);
        var messageJson = JsonSerializer.Serialize(new TopicMessage(Room, "chat", meta.Utf8), GameJson.Default.TopicMessage);

        Assert.DoesNotContain('<', metaJson + messageJson);
        Assert.True(meta.StructurallyEquals(Metas.Parse(metaJson)));
        Assert.Equal("</script>", (string?)JsonNode.Parse(messageJson)!["PAYLOAD"]!["text"]);
        Assert.True(meta.StructurallyEquals(JsonSerializer.Deserialize(messageJson, GameJson.Default.TopicMessage)!.As<Meta>()!));
    }

    private static void UseGameJson(IServiceCollection services) =>
        services.Configure<PresenceTrackerOptions>(options => options.JsonSerializerOptions = GameJson.Default.Options);

    private sealed record Tab(bool Idle, int Zoom)
    {
        public int Zoom { get; } = Zoom >= 0 ? Zoom : throw new ArgumentOutOfRangeException(nameof(Zoom));
    }

    private sealed class GameHub(HubPresence presence) : Hub
    {
        public async Task Play()
        {
            await presence.JoinAsync(Context, Room, "ann", Gamer.Ranked);
            await presence.SendAsync(Context, Room, "mode", Gamer.Ranked);
        }
    }

    private sealed class CopyModeAuthorizer : OpenAuthorizer
    {
        public override ValueTask<Meta> StampMetaAsync(
            PresenceCaller caller,
            string topic,
            string key,
            Meta meta,
            CancellationToken cancellationToken
        ) => new(meta.With(new { SeenMode = meta.As<Gamer>()!.GameMode }));
    }
}
