using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Callbacks that are slow, throw or hang, slow clients, and what a change costs.</summary>
public sealed class RoomCallbackTests : GuestsTest
{
    private readonly TaskCompletionSource _blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task A_slow_callback_delays_no_other_client_and_then_gets_the_net_change()
    {
        var (app, slow, ann) = await StartWithBlockedCallbackAsync();
        var visitor = await ConnectAsync(app, "visitor");
        for (var visit = 0; visit < 10; visit++)
        {
            await visitor.CallAsync("Enter", Lobby, "Visitor");
            await ann.ReceivesAsync("lobby +Visitor = Slow,Bob,Ann,Visitor");
            await visitor.CallAsync("Leave", Lobby);
            await ann.ReceivesAsync("lobby -Visitor = Slow,Bob,Ann");
        }

        await EnterAsync(app, "Cat", "Slow,Bob,Ann,Cat");
        await ann.ReceivesAsync("lobby +Cat = Slow,Bob,Ann,Cat");
        Assert.Equal("Slow", await slow.ListAsync(Lobby));
        _released.SetResult();

        await slow.ReceivesAsync(
            "lobby +Bob = Slow,Bob",
            "lobby +Ann = Slow,Bob,Ann",
            "lobby +Visitor = Slow,Bob,Ann,Visitor",
            "lobby +Cat -Visitor = Slow,Bob,Ann,Cat"
        );
    }

    [Fact]
    public async Task A_connection_that_leaves_and_enters_within_one_batch_is_reported_twice()
    {
        var (app, slow, ann) = await StartWithBlockedCallbackAsync();
        var cat = await EnterAsync(app, "Cat", "Slow,Bob,Ann,Cat");
        await ann.SeesAsync("Slow,Bob,Ann,Cat");

        await ann.CallAsync("Leave", Lobby);
        await ann.CallAsync("Enter", Lobby, "Ann");
        await cat.SeesAsync("Slow,Bob,Cat,Ann");
        _released.SetResult();

        await slow.SeesAsync("Slow,Bob,Ann,Cat");
        await slow.ReceivesAsync("lobby -Ann = Slow,Bob,Cat", "lobby +Ann = Slow,Bob,Cat,Ann");
    }

    [Fact]
    public async Task A_callback_that_ends_after_its_client_has_left_sends_nothing()
    {
        var (_, slow, _) = await StartWithBlockedCallbackAsync();

        await slow.CallAsync("Leave", Lobby);
        _released.SetResult();
        await slow.CallAsync("Enter", "attic", "Slow");

        await slow.ReceivesAsync("attic first = Slow");
        await slow.HasReceivedNothingAsync();
    }

    [Fact]
    public async Task A_hanging_callback_disconnects_only_its_client()
    {
        var time = new FakeTimeProvider();
        var (_, slow, ann) = await StartWithBlockedCallbackAsync(services => services.AddSingleton<TimeProvider>(time));

        var closed = slow.NextAsync();
        await Expect.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(10));
                return closed.IsCompleted;
            },
            "the callback to time out"
        );

        Assert.Equal("closed", await closed);
        await ann.HasReceivedNothingAsync();
    }

    [Fact]
    public async Task A_callback_that_throws_is_logged_and_runs_again_for_the_next_change()
    {
        var log = new RecordingLoggerProvider("PresenceTracker.HubRooms");
        var app = await StartAsync(
            rooms => rooms.OnChanged = (client, room) => room.IsFirstCall ? throw new IOException("bug") : client.SendAsync("said", "next"),
            services => services.AddSingleton<ILoggerProvider>(log)
        );
        var ann = await ConnectAsync(app, "ann");

        await ann.CallAsync("Enter", Lobby, "Ann");
        await ann.CallAsync("Rename", Lobby, "Annie");

        await ann.ReceivesAsync("next");
        Assert.Equal(
            (LogLevel.Error, "A presence callback of hub GuestsHub threw an exception, so a client missed an event"),
            await log.NextAsync()
        );
    }

    [Fact]
    public async Task A_client_that_stops_reading_delays_no_other_client_and_catches_up()
    {
        UsesSockets = true;
        var app = await StartAsync(
            rooms =>
                rooms.OnChanged = (client, room) =>
                    client.UserId is null
                        ? client.SendAsync("names", RoomReport.NamesOf(room.Members), new string('x', 50_000))
                        : GuestsHub.ReportAsync(client, room),
            configure: options => options.UpdateInterval = TimeSpan.Zero,
            hocon: "presence.subscriber-queue = 2"
        );
        var ann = await EnterAsync(app, "Ann", "Ann");
        using var stalled = await RawHubSocket.ConnectAsync(new Uri(app.Url, GuestsHub.Path));
        await stalled.InvokeAsync("Enter", Lobby, "Stalled");
        await ann.SeesAsync("Ann,Stalled");

        for (var update = 1; update <= 100; update++)
        {
            await ann.CallAsync("Rename", Lobby, $"{update}");
            await ann.ReceivesAsync($"lobby ~{update} = {update},Stalled");
        }

        var lists = 1;
        while ((await stalled.ReadAsync()).Topic != "100,Stalled")
            lists++;
        Assert.InRange(lists, 2, 50);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 2_000)]
    public async Task A_room_of_2000_reads_the_metas_of_unchanged_members_only_for_a_list_and_only_once(bool readsList, int expected)
    {
        var (metas, lists) = (new CountingConverter(), new ConcurrentDictionary<object, bool>());
        var app = await StartAsync(
            rooms =>
                rooms.OnChanged = (client, room) =>
                {
                    if (readsList && !room.IsFirstCall)
                        lists[room.Members] = true;
                    return client.SendAsync("said", $"+{RoomReport.NamesOf(room.Joined)} -{RoomReport.NamesOf(room.Left)}");
                },
            services =>
                services.Configure<PresenceTrackerOptions>(options => options.JsonSerializerOptions = new() { Converters = { metas } })
        );
        var (lease, idle) = (Owner.Lease(TimeSpan.FromHours(1)), Metas.Parse("""{"name":"Idle"}"""));
        await app.Tracker.TrackManyAsync([
            .. Enumerable.Range(0, 2_000).Select(user => new TrackRequest(LobbyTopic, $"{user}", lease, idle)),
        ]);
        var (ann, bob, cat) = (await ConnectAsync(app, "ann"), await ConnectAsync(app, "bob"), await ConnectAsync(app, "cat"));
        await ann.CallAsync("Enter", Lobby, "Ann");
        await bob.CallAsync("Enter", Lobby, "Bob");
        await Task.WhenAll(ann.ReceivesAsync("+ -", "+Bob -"), bob.ReceivesAsync("+ -"));

        for (var visit = 0; visit < 5; visit++)
        {
            await cat.CallAsync("Enter", Lobby, "Cat");
            await Task.WhenAll(ann.ReceivesAsync("+Cat -"), bob.ReceivesAsync("+Cat -"));
            await cat.CallAsync("Leave", Lobby);
            await Task.WhenAll(ann.ReceivesAsync("+ -Cat"), bob.ReceivesAsync("+ -Cat"));
        }

        Assert.Equal((expected, readsList ? 11 : 0), (metas.IdleReads, lists.Count));
    }

    /// <summary>Lets Slow, Bob and Ann enter. Slow's callback about Bob waits for <see cref="_released"/>. Two batches can queue.</summary>
    private async Task<(HubApp App, GuestClient Slow, GuestClient Ann)> StartWithBlockedCallbackAsync(
        Action<IServiceCollection>? add = null
    )
    {
        var app = await StartAsync(rooms => rooms.OnChanged = ReportAsync, add, hocon: "presence.subscriber-queue = 2");
        var slow = await EnterAsync(app, "Slow", "Slow");
        var bob = await EnterAsync(app, "Bob", "Slow,Bob");
        await _blocked.Task.InTime();
        var ann = await EnterAsync(app, "Ann", "Slow,Bob,Ann");
        await bob.SeesAsync("Slow,Bob,Ann");
        return (app, slow, ann);

        async Task ReportAsync(HubRecipient client, HubRoom<Guest> room)
        {
            if (client.UserId == "slow" && !room.IsFirstCall && _blocked.TrySetResult())
                await _released.Task;
            await GuestsHub.ReportAsync(client, room);
        }
    }

    private sealed class CountingConverter : JsonConverter<Guest>
    {
        private int _idleReads;

        public int IdleReads => _idleReads;

        public override Guest Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var guest = JsonSerializer.Deserialize<Guest>(ref reader, JsonSerializerOptions.Web)!;
            Interlocked.Add(ref _idleReads, guest.Name == "Idle" ? 1 : 0);
            return guest;
        }

        public override void Write(Utf8JsonWriter writer, Guest value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, JsonSerializerOptions.Web);
    }
}
