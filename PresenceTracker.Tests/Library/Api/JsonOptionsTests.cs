using System.Text.Json.Serialization;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using PresenceTracker.AkkaCluster;
using PresenceTracker.Gateway;
using PresenceTracker.Messages;
using PresenceTracker.Tests.Clients.Gateway;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>The JSON options of a tracker apply to all of its typed reads, writes and messages.</summary>
public sealed class JsonOptionsTests : WebServerTest
{
    private const string Quiet = "akka { loglevel = OFF, stdout-loglevel = OFF }";

    private static readonly Owner Connection = Owner.Connection("c1");

    [Fact]
    public void With_overwrites_fields_even_if_the_options_omit_default_and_read_only_values()
    {
        var json = new JsonSerializerOptions
        {
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
            IgnoreReadOnlyProperties = true,
        };
        var fromClient = Start(json).Tracker.CreateMeta(Metas.Parse("""{"isAdmin":true,"role":"owner"}"""));

        var stamped = fromClient.With(new { isAdmin = false, role = (string?)null });

        Assert.Equal("""{"isAdmin":false,"role":null}""", $"{stamped}");
    }

    [Fact]
    public async Task Metas_round_trip_through_lists_diffs_and_update_functions()
    {
        var tracker = Start(GameJson.Default.Options).Tracker;
        await using var room = await tracker.SubscribeAsync(Room);

        await tracker.TrackAsync(Room, "ann", Connection, Gamer.Ranked);
        Assert.Equal(Gamer.RankedJson, $"{(await room.NextEventAsync()).Presence.Meta}");
        Assert.Equal(Gamer.Ranked, Assert.Single(tracker.List<Gamer>(Room)).Meta);

        await tracker.UpdateAsync(Room, "ann", Connection, Gamer.Casual);
        var update = await room.NextEventAsync();
        Assert.Equal((Gamer.Ranked, Gamer.Casual), (update.Previous!.Meta.As<Gamer>(), update.Presence.Meta.As<Gamer>()));

        await tracker.UpdateAsync(Room, "ann", Connection, meta => meta.With(Gamer.Ranked).With(new { HighScore = 7 }));
        Assert.Equal("""{"GAME_MODE":"Ranked","HIGH_SCORE":7}""", $"{(await room.NextEventAsync()).Presence.Meta}");

        await tracker.UntrackAsync(Connection);
        Assert.Equal(Gamer.Ranked, (await room.NextEventAsync()).Presence.Meta.As<Gamer>());
    }

    [Fact]
    public async Task Invisible_presences_and_views_use_the_options()
    {
        var tracker = Start(GameJson.Default.Options).Tracker;
        await using var friends = await tracker.SubscribeViewAsync(ViewQuery.ForKeys(Room, ["ann"])).InTime();

        await tracker.TrackInvisibleAsync(Room, "ann", Connection, Gamer.Ranked);
        var invisible = Assert.Single(tracker.ListInvisible(Room)).Meta;
        Assert.Equal((Gamer.RankedJson, Gamer.Ranked), ($"{invisible}", invisible.As<Gamer>()));

        await tracker.SetInvisibleAsync(Room, "ann", Connection, isInvisible: false);
        var diff = await friends.Diffs().FirstAsync().AsTask().InTime();
        Assert.Equal(Gamer.Ranked, Assert.Single(Assert.Single(diff.After.Entries).Presences.OfMeta<Gamer>()).Meta);
    }

    [Fact]
    public async Task A_tracker_without_options_keeps_the_default_JSON_beside_one_with_options()
    {
        var (custom, plain) = (Start(GameJson.Default.Options).Tracker, Start(json: null).Tracker);
        List<TopicMessage> received = [];
        var message = new TopicMessage(Room, "mode", """{"GAME_MODE":"Ranked","gameMode":1}"""u8.ToArray());
        var meta = custom.CreateMeta(Metas.Parse(message.Payload.Span));

        foreach (var tracker in new[] { custom, plain })
        {
            await using var handler = await tracker.HandleMessagesAsync(Room, received.Add);
            await tracker.PublishAsync(message);
            await tracker.TrackAsync(Room, "ann", Connection, meta);
        }

        Assert.Equal([Gamer.Ranked, Gamer.Casual], received.Select(delivered => delivered.As<Gamer>()));
        Assert.Equal([Gamer.Ranked, Gamer.Casual], custom.List<Gamer>(Room).Concat(plain.List<Gamer>(Room)).Select(listed => listed.Meta));
        Assert.Equal("""{"gameMode":2}""", $"{plain.CreateMeta(Gamer.Ranked)}");
        Assert.True(plain.JsonSerializerOptions.IsReadOnly);
    }

    [Fact]
    public async Task Bans_are_listed_correctly_under_another_naming_policy()
    {
        var tracker = Start(GameJson.Default.Options).Tracker;

        await tracker.BanAsync("bob", TimeSpan.FromHours(1), "spam").InTime();
        await tracker.WaitForIdleAsync().InTime();

        Assert.Equal("spam", Assert.Single(tracker.ListBans()).Ban.Reason);
    }

    [Fact]
    public async Task Actors_write_and_read_with_the_options_of_Akka_Hosting()
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddAkka("game", akka =>
            akka.AddHocon($"{Quiet}\nakka.actor.serialize-messages = on", HoconAddMode.Prepend)
                .WithPresenceTracker(options => options.JsonSerializerOptions = GameJson.Default.Options)
        );
        using var host = builder.Build();
        await host.StartAsync().InTime();
        var gateway = host.Services.GetRequiredService<IRequiredActor<Tracker>>().ActorRef;

        Assert.Equal(Gamer.Ranked, await WriteAndReadAsync(new TrackerMessage.Track<Gamer>(Room, "ann", Gamer.Ranked, Connection)));
        Assert.Equal(Gamer.Casual, await WriteAndReadAsync(new TrackerMessage.Update<Gamer>(Room, "ann", Gamer.Casual, Connection)));
        Assert.Equal(Gamer.Ranked, await WriteAndReadAsync(new TrackerMessage.TrackOrUpdate<Gamer>(Room, "ann", Gamer.Ranked, Connection)));
        await host.StopAsync().InTime();

        async Task<Gamer?> WriteAndReadAsync(TrackerMessage write)
        {
            await gateway.Ask<TrackResult>(write).InTime();
            var meta = Assert.Single(await gateway.Ask<TopicView>(new TrackerMessage.List(Room)).InTime()).Meta;
            Assert.Contains("GAME_MODE", $"{meta}", StringComparison.Ordinal);
            return meta.As<Gamer>();
        }
    }

    [Fact]
    public async Task Events_published_in_an_Akka_cluster_are_read_with_the_options_of_the_receiver()
    {
        var sender = Start(json: null).Tracker;
        await sender.TrackAsync(Room, "ann", Connection, Metas.Parse(Gamer.RankedJson));
        var sent = new PresenceNews(Room, [PresenceEvent.Joined(sender.List(Room).Single())], sender.Count(Room));
        var serializer = PresenceSerializer.Of((ExtendedActorSystem)Start(GameJson.Default.Options).System);

        var received = (PresenceNews)serializer.FromBinary(serializer.ToBinary(sent), serializer.Manifest(sent));

        Assert.Equal(Gamer.Ranked, Assert.Single(received.Events).Presence.Meta.As<Gamer>());
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_cluster_client_writes_and_reads_with_its_own_options()
    {
        var cluster = new ClusterOfOne();
        await cluster.InitializeAsync();
        try
        {
            await using var client = PresenceClient.Start(
                new PresenceClientOptions
                {
                    ContactPoints = { cluster.Tracker.Self.Address },
                    Hocon = Quiet,
                    JsonSerializerOptions = GameJson.Default.Options,
                }
            );

            await client.TrackOrUpdateAsync(Room, "ann", Gamer.Ranked).InTime();

            var meta = Assert.Single(await client.ListAsync(Room).InTime()).Meta;
            Assert.Equal((Gamer.RankedJson, Gamer.Ranked), ($"{meta}", meta.As<Gamer>()));
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    private PresenceNode Start(JsonSerializerOptions? json) =>
        DisposeAfterTest(PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = Quiet, JsonSerializerOptions = json }));
}
