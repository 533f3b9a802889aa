using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.SignalR.StackExchangeRedis;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Invalid names, metas and registrations, and a backplane that fails.</summary>
public sealed class RoomMisuseTests : GuestsTest
{
    [Fact]
    public async Task A_room_name_that_is_empty_too_long_or_reserved_gets_a_clear_error()
    {
        var app = await StartAsync(hocon: "presence.limits.topic = 25");
        var ann = await ConnectAsync(app, "ann");
        (string? Name, string Error)[] cases =
        [
            (null, "InvalidRequestHubException: The room name is empty"),
            ("", "The room name is empty"),
            (" \t", "The room name is empty"),
            (new('ä', 11), "Invalid room name: 22 bytes. Expected at most 20 bytes.*presence.limits.topic"),
            (Tracker.BansTopic, "ReservedNameHubException: The room name '.*' is reserved"),
        ];

        foreach (var (name, error) in cases)
        {
            Assert.Matches(error, await ann.FailsAsync("Enter", name, "Ann"));
            Assert.Matches(error, await ann.FailsAsync("List", name));
            await ann.CallAsync("Leave", name);
        }

        await ann.CallAsync("Enter", new string('ä', 10), "Ann");
        await ann.CallAsync("Enter", "online", "Ann");
        Assert.Equal((0, 1), (app.Tracker.List("online").KeyCount, app.Tracker.List("room:online").KeyCount));
    }

    [Fact]
    public async Task An_update_that_is_too_large_is_rejected_and_the_member_stays()
    {
        var app = await StartAsync(hocon: "presence.limits.meta = 100");
        var ann = await EnterAsync(app, "Ann", "Ann");

        Assert.Matches("TooLarge.*at most 100 bytes", await ann.FailsAsync("Rename", Lobby, new string('x', 90)));

        Assert.Equal("Ann", (await ann.FindAsync())!.Meta.Name);
    }

    [Fact]
    public async Task A_player_who_reaches_a_limit_reads_about_rooms_and_the_log_names_the_option()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.HubRooms");
        var app = await StartAsync(
            add: services => services.AddSingleton<ILoggerProvider>(log),
            configure: options => (options.KeysPerTopicMax, options.TopicsMax) = (1, 1)
        );
        var (ann, bob) = (await EnterAsync(app, "Ann", "Ann"), await ConnectAsync(app, "bob"));

        Assert.EndsWith(": This room is full.", await bob.FailsAsync("Enter", Lobby, "Bob"), StringComparison.Ordinal);
        Assert.Contains("KeysPerTopicMax", (await log.NextAsync()).Item2, StringComparison.Ordinal);
        Assert.EndsWith("in too many rooms. Leave one first.", await ann.FailsAsync("Enter", "attic", "Ann"), StringComparison.Ordinal);
        Assert.Contains("TopicsMax", (await log.NextAsync()).Item2, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Another_backplane_stays_in_charge_of_a_hub_with_rooms(bool isAddedFirst)
    {
        var signalR = new ServiceCollection().AddLogging().AddSignalR();
        _ = isAddedFirst
            ? signalR.AddStackExchangeRedis().AddPresenceRooms<GuestsHub, Guest>()
            : signalR.AddPresenceRooms<GuestsHub, Guest>().AddStackExchangeRedis();

        using var services = signalR.Services.BuildServiceProvider();

        Assert.IsType<RedisHubLifetimeManager<GuestsHub>>(services.GetRequiredService<HubLifetimeManager<GuestsHub>>());
    }

    [Fact]
    public async Task The_result_of_a_removal_prints_the_nodes_that_did_not_respond()
    {
        var node = (await StartAsync()).Tracker.Self;

        Assert.Contains($"Unanswered = [{node.Address}]", $"{new HoldersResult(1, [node])}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_meta_comes_back_as_it_was_given()
    {
        var (app, client) = await StartOtherHubAsync(signalR => signalR.AddPresenceRooms<OtherHub, Dictionary<string, int>>());

        await client.CallAsync("EnterWith", "empty", new { });
        await client.CallAsync("EnterWith", "full", new { a = 1 });

        var rooms = app.Services.GetRequiredService<HubRooms<Dictionary<string, int>>>();
        Assert.Equal((0, "a"), (rooms.List("empty").Single().Meta.Count, rooms.List("full").Single().Meta.Keys.Single()));
    }

    [Fact]
    public async Task A_meta_type_that_cannot_be_deserialized_is_named()
    {
        var (_, client) = await StartOtherHubAsync(signalR => signalR.AddPresenceRooms<OtherHub, WriteOnly>());

        Assert.Contains("cannot be deserialized as WriteOnly", await client.FailsAsync("EnterWriteOnly"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_rooms_of_one_hub_reject_a_connection_of_another()
    {
        var (_, client) = await StartOtherHubAsync(signalR => signalR.AddPresenceRooms<GuestsHub, WriteOnly>());

        Assert.Matches("belong to the hub GuestsHub.*OtherHub", await client.FailsAsync("EnterWriteOnly"));
    }

    [Theory]
    [InlineData("", "is empty")]
    [InlineData("room:", "overlaps")]
    [InlineData("room:vip:", "overlaps")]
    public async Task A_prefix_that_is_empty_or_shared_with_other_rooms_fails_the_start(string prefix, string error)
    {
        var starting = StartAsync(add: services =>
            services.AddSignalR().AddPresenceRooms<OtherHub, WriteOnly>(rooms => rooms.TopicPrefix = prefix)
        );

        Assert.Contains(error, (await Assert.ThrowsAsync<OptionsValidationException>(() => starting)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Two_hubs_cannot_share_a_meta_type_but_one_hub_can_be_registered_twice()
    {
        var signalR = new ServiceCollection().AddSignalR().AddPresenceRooms<GuestsHub, Guest>().AddPresenceRooms<GuestsHub, Guest>();

        var error = Assert.Throws<InvalidOperationException>(() => signalR.AddPresenceRooms<OtherHub, Guest>());

        Assert.Contains("same meta type as the rooms of GuestsHub", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void One_hub_cannot_have_two_kinds_of_rooms_because_they_would_share_groups()
    {
        var signalR = new ServiceCollection().AddSignalR().AddPresenceRooms<GuestsHub, Guest>();

        var error = Assert.Throws<InvalidOperationException>(() =>
            signalR.AddPresenceRooms<GuestsHub, WriteOnly>(rooms => rooms.TopicPrefix = "game:")
        );

        Assert.Contains("already has rooms with the meta type Guest", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_caller_that_the_backplane_cannot_add_to_the_group_is_not_in_the_room()
    {
        var app = await StartAsync(add: services => services.AddSingleton<HubLifetimeManager<GuestsHub>, GrouplessManager>());
        var ann = await ConnectAsync(app, "ann");

        await ann.FailsAsync("Enter", Lobby, "Ann");

        Assert.Empty(RoomsOf(app).List(Lobby));
        Assert.Null(await ann.FindAsync());
        await ann.HasReceivedNothingAsync();
    }

    private async Task<(HubApp App, GuestClient Client)> StartOtherHubAsync(Action<ISignalRServerBuilder> add)
    {
        var app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                add: services => add(services.AddSignalR(options => options.EnableDetailedErrors = true)),
                map: web => web.MapHub<OtherHub>(GuestsHub.Path)
            )
        );
        return (app, await ConnectAsync(app, user: null));
    }

    private sealed class WriteOnly(int number)
    {
        public string Name => $"{number}";
    }

    private sealed class OtherHub(IServiceProvider services) : Hub
    {
        public Task EnterWith(string room, Dictionary<string, int> meta) =>
            services.GetRequiredService<HubRooms<Dictionary<string, int>>>().EnterAsync(Context, room, meta);

        public Task EnterWriteOnly() => services.GetRequiredService<HubRooms<WriteOnly>>().EnterAsync(Context, Lobby, new(1));
    }

    private sealed class GrouplessManager(ILogger<DefaultHubLifetimeManager<GuestsHub>> logger)
        : DefaultHubLifetimeManager<GuestsHub>(logger)
    {
        public override Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default) =>
            throw new IOException("The backplane is down.");
    }
}
