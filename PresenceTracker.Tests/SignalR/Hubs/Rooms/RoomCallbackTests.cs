using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Hubs.Rooms;

/// <summary>Callbacks that are slow, throw or hang, slow clients, and what a change costs.</summary>
public sealed class RoomCallbackTests : GuestsTest
{
    private readonly TaskCompletionSource _blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task A_slow_callback_delays_no_other_client_and_then_gets_one_call_for_the_current_room()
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

        await slow.ReceivesAsync("lobby +Bob = Slow,Bob", "lobby +Ann +Cat = Slow,Bob,Ann,Cat");
    }

    [Fact]
    public async Task A_connection_that_leaves_and_enters_within_one_batch_is_reported_twice()
    {
        var app = await StartAsync(rooms => rooms.OnChanged = ReportUnlessBlockedAsync);
        var ann = await EnterAsync(app, "Ann", "Ann");
        var slow = await EnterAsync(app, "Slow", "Ann,Slow");
        var bob = await EnterAsync(app, "Bob", "Ann,Slow,Bob");
        await _blocked.Task.InTime();

        await ann.CallAsync("Leave", Lobby);
        await ann.CallAsync("Enter", Lobby, "Ann");
        await bob.SeesAsync("Slow,Bob,Ann");
        _released.SetResult();

        await slow.ReceivesAsync("lobby +Bob = Ann,Slow,Bob", "lobby -Ann = Slow,Bob", "lobby +Ann = Slow,Bob,Ann");
    }

    [Fact]
    public async Task An_admission_rule_that_throws_or_hangs_admits_nobody_and_delays_no_other_room()
    {
        var app = await StartAsync(rooms => rooms.Admit = Admit);
        var (ann, bob) = (await ConnectAsync(app, "ann"), await ConnectAsync(app, "bob"));

        await ann.FailsAsync("Enter", Lobby, "throws");
        var hanging = ann.FailsAsync("Enter", Lobby, "hangs");
        await _blocked.Task.InTime();
        await bob.CallAsync("Enter", "attic", "Bob");
        Assert.False(hanging.IsCompleted);
        await hanging;
        await bob.CallAsync("Enter", Lobby, "Bob");
        _released.SetResult();

        Assert.Equal("Bob", RoomReport.NamesOf(RoomsOf(app).List(Lobby)));

        PresenceAccess Admit(HubRoom<Guest> room, Guest guest)
        {
            if (guest.Name == "throws")
                throw new IOException("A bug in the rule.");
            if (guest.Name == "hangs" && _blocked.TrySetResult())
                _released.Task.Wait(3 * Expect.WaitTimeout);
            return PresenceAccess.Allowed;
        }
    }

    [Fact]
    public async Task A_slow_callback_is_not_called_with_a_user_who_has_blocked_its_client_meanwhile()
    {
        var rules = new BlockingRules();
        var (app, slow, ann) = await StartWithBlockedCallbackAsync(authorizer: rules);
        await ann.CallAsync("Rename", Lobby, "Secret");
        await ann.SeesAsync("Slow,Bob,Secret");

        rules.HiddenFromSlow = ["ann"];
        await app.Tracker.ReauthorizeAndWaitAsync("slow");
        await slow.CallAsync("Enter", "attic", "Slow");
        await EnterAsync(app, "Cat", "Slow,Bob,Secret,Cat");
        await ann.SeesAsync("Slow,Bob,Secret,Cat");
        _released.SetResult();

        await slow.ReceivesAsync("attic first = Slow", "lobby +Bob = Slow,Bob", "lobby +Cat = Slow,Bob,Cat");
    }

    [Fact]
    public async Task No_message_of_a_callback_follows_the_result_of_leaving_with_stateful_reconnect()
    {
        UsesSockets = true;
        var app = await StartAsync(
            rooms => rooms.OnChanged = SendManyAsync,
            add: services => services.Configure<HubOptions>(options => options.StatefulReconnectBufferSize = 2_000)
        );
        var ann = await ConnectAsync(app, "ann", builder => builder.WithStatefulReconnect());
        await ann.CallAsync("Enter", Lobby, "Ann");

        // The messages exceed the buffer, so their write waits for the client's acknowledgement, which comes once per second.
        await (await ConnectAsync(app, "bob")).CallAsync("Enter", Lobby, "Bob");
        await ann.ReceivesAsync("busy");
        await ann.CallAsync("LeaveAndEcho", Lobby, "left");

        while (await ann.NextAsync() != "left") { }
        await ann.HasReceivedNothingAsync();

        static Task SendManyAsync(HubRecipient client, HubRoom<Guest> room) =>
            Task.WhenAll(Enumerable.Range(0, room.IsFirstCall ? 0 : 200).Select(_ => client.SendAsync("said", "busy")));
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
            configure: options => options.UpdateInterval = TimeSpan.Zero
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

    /// <summary>Lets Slow, Bob and Ann enter. Slow's callback about Bob waits for <see cref="_released"/>.</summary>
    private async Task<(HubApp App, GuestClient Slow, GuestClient Ann)> StartWithBlockedCallbackAsync(
        Action<IServiceCollection>? add = null,
        IPresenceAuthorizer? authorizer = null
    )
    {
        var app = await StartAsync(rooms => rooms.OnChanged = ReportUnlessBlockedAsync, add, authorizer: authorizer);
        var slow = await EnterAsync(app, "Slow", "Slow");
        var bob = await EnterAsync(app, "Bob", "Slow,Bob");
        await _blocked.Task.InTime();
        var ann = await EnterAsync(app, "Ann", "Slow,Bob,Ann");
        await bob.SeesAsync("Slow,Bob,Ann");
        return (app, slow, ann);
    }

    private async Task ReportUnlessBlockedAsync(HubRecipient client, HubRoom<Guest> room)
    {
        if (client.UserId == "slow" && !room.IsFirstCall && _blocked.TrySetResult())
            await _released.Task;
        await GuestsHub.ReportAsync(client, room);
    }

    private sealed class BlockingRules : StandardPresenceAuthorizer
    {
        public string[] HiddenFromSlow { get; set; } = [];

        public override ValueTask<IReadOnlyCollection<string>> GetHiddenKeysAsync(PresenceCaller caller, CancellationToken token) =>
            new(caller.UserId == "slow" ? HiddenFromSlow : []);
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
