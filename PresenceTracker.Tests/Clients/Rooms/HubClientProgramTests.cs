using System.Threading.Channels;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using static PresenceTracker.SignalR.Client.RoomChangeKind;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>The .NET client with typical application code: game types, throwing handlers and expired tokens.</summary>
public sealed class HubClientProgramTests : WebServerTest
{
    private HubConnection? _connection;

    [Fact]
    public async Task Types_with_public_fields_round_trip_as_metas_and_payloads()
    {
        await using var app = await HubApp.StartInMemoryAsync();
        var (client, room) = Open(app);
        var messages = Channel.CreateUnbounded<Player>();
        room.MessageReceived += message => messages.Writer.TryWrite(message.As<Player[]>()![0]);
        client.Start();

        await room.JoinAsync(
                "ann",
                new Player
                {
                    Name = "Ann",
                    Place = new Place { X = 1.5f },
                }
            )
            .InTime();
        await room.UpdateAsync<Player>(me =>
            {
                me.Level = 3;
                return me;
            })
            .InTime();
        await room.SendAsync("moved", new[] { new Player { Name = "Ben" } }).InTime();

        Assert.Equal("""{"name":"Ann","level":3,"place":{"x":1.5}}""", app.Tracker.GetByKey(Room, "ann")[0].Meta.ToString());
        await Expect.UntilAsync(
            () => room.Keys.TryGetValue("ann", out var ann) && ann.Metas[0].As<Player>() is { Level: 3, Place.X: 1.5f },
            "the updated meta"
        );
        Assert.Equal("Ben", (await messages.Reader.ReadAsync().AsTask().InTime()).Name);
    }

    [Fact]
    public async Task A_handler_that_throws_does_not_prevent_other_handlers_from_running()
    {
        await using var app = await HubApp.StartInMemoryAsync();
        var (client, room) = Open(app);
        var received = new TaskCompletionSource<string>();
        var failed = new TaskCompletionSource<string>();
        room.MessageReceived += _ => throw new InvalidOperationException("The handler failed.");
        room.MessageReceived += message => received.TrySetResult(message.Name);
        client.HandlerFailed += error => failed.TrySetResult(error.Message);
        client.Start();
        await room.JoinAsync("ann").InTime();

        await room.SendAsync("hello").InTime();

        Assert.Equal(("hello", "The handler failed."), (await received.Task.InTime(), await failed.Task.InTime()));
    }

    /// <summary>A hub that allows anonymous connections treats an expired token as no token.</summary>
    [Fact]
    public async Task A_client_that_reconnects_as_an_anonymous_user_reconnects_again_for_a_new_token()
    {
        var users = new Queue<string?>(["ann", null, "ann"]);
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.AddSingleton<IUserIdProvider>(new UserIdSequence(users))
        );
        var (client, room) = Open(app);
        var rejected = new TaskCompletionSource();
        room.Refused += _ => rejected.TrySetResult();
        client.Start();
        await room.JoinAsync().InTime();

        var first = Assert.Single(app.Tracker.List(Room)).Ref;
        await _connection!.StopAsync();
        await rejected.Task.InTime();

        await Expect.UntilAsync(() => app.Tracker.List(Room).Any(own => own.Key == "ann" && own.Ref != first), "ann to rejoin");
    }

    [Fact]
    public async Task A_reconnect_reports_no_leave_for_users_who_are_still_present()
    {
        var lease = Owner.Lease(TimeSpan.FromHours(1));
        await using var app = await HubApp.StartInMemoryAsync("presence.leave-grace = 1 h");
        await app.Tracker.TrackAsync(Room, "bob", lease, new { n = 1 });
        await app.Tracker.TrackAsync(Room, "carol", lease);
        var (client, room) = Open(app);
        var changes = Channel.CreateUnbounded<(RoomChangeKind, string)>();
        room.Changed += message => message.ToList().ForEach(change => changes.Writer.TryWrite((change.Kind, change.Who.Key)));
        client.Start();
        await room.JoinAsync("alice", new { n = 1 }).InTime();
        for (var listed = 0; listed < 3; listed++)
            Assert.Equal(Joined, (await changes.Reader.ReadAsync().AsTask().InTime()).Item1);
        var lost = new TaskCompletionSource();
        client.Disconnected += _ => lost.TrySetResult();

        // A rejoin replaces only a presence that is in its leave grace. Start the grace now, because the client could reconnect before the
        // server notices the close.
        await app.Tracker.ConnectionLostAsync(_connection!.ConnectionId!).InTime();
        await _connection.StopAsync();
        await lost.Task.InTime();
        await app.Tracker.UpdateAsync(Room, "bob", lease, new { n = 2 });
        await app.Tracker.UpdateAsync(Room, "bob", lease, new { n = 3 });
        await room.UpdateAsync(new { n = 1 }).InTime();
        await app.Tracker.UntrackAsync(Room, "carol", lease);

        // One or two updates, because the client may reconnect before the second.
        var change = await changes.Reader.ReadAsync().AsTask().InTime();
        for (; change != (Left, "carol"); change = await changes.Reader.ReadAsync().AsTask().InTime())
            Assert.Equal((Updated, "bob"), change);
    }

    /// <summary>The authorizer rejects anonymous users with its own message, and two tokens in a row have expired.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_forbidden_rejoin_causes_reconnects_until_a_token_is_accepted(bool isPresent)
    {
        var users = new Queue<string?>(["ann", null, null, "ann"]);
        await using var app = await HubApp.StartInMemoryAsync(
            add: services => services.AddSingleton<IUserIdProvider>(new UserIdSequence(users)),
            authorizer: new AuthenticatedOnlyAuthorizer()
        );
        var (client, room) = Open(app);
        client.Start();
        await (isPresent ? room.JoinAsync("ann") : room.WatchAsync()).InTime();

        await _connection!.StopAsync();
        await app.Tracker.TrackAsync(Room, "ben", Owner.Lease(TimeSpan.FromHours(1)));

        await Expect.UntilAsync(() => room.Keys.ContainsKey("ben"), "ann to rejoin");
    }

    /// <summary>
    /// This also holds if a friend is added while the client is disconnected, or if one was rejected from the start.
    /// </summary>
    [Theory]
    [InlineData("ben", "carol")]
    [InlineData("ben admin", "ben")]
    public async Task A_friends_list_that_is_forbidden_after_a_reconnect_causes_a_reconnect_for_a_new_token(
        string friends,
        string addedOffline
    )
    {
        var users = new Queue<string?>(["ann", null, "ann"]);
        await using var app = await HubApp.StartInMemoryAsync(
            add: services => services.AddSingleton<IUserIdProvider>(new UserIdSequence(users)),
            authorizer: new AuthenticatedOnlyAuthorizer()
        );
        await app.Tracker.TrackAsync(Room, "ben", Owner.Lease(TimeSpan.FromHours(1)));
        var (client, _) = Open(app);
        client.Friends.Add(friends.Split(' '));
        client.Disconnected += _ => client.Friends.Add(addedOffline);
        client.Start();
        await Expect.UntilAsync(() => client.Friends.Online.Contains("ben"), "ben to be listed");

        await _connection!.StopAsync();
        await app.Tracker.UntrackKeyAsync(Room, "ben");

        await Expect.UntilAsync(() => client.Friends.Online.IsEmpty, "ben to go offline");
        await app.Tracker.TrackAsync(Room, "ben", Owner.Lease(TimeSpan.FromHours(1)));
        await Expect.UntilAsync(() => client.Friends.Online.Contains("ben"), "the friends list to resume");
    }

    [Fact]
    public async Task An_authorizer_exception_during_a_rejoin_causes_no_reconnect()
    {
        var authorizer = new ThrowingAuthorizer();
        await using var app = await HubApp.StartInMemoryAsync(authorizer: authorizer);
        var (client, room) = Open(app);
        var connections = 0;
        client.Connected += () => connections++;
        var rejections = Channel.CreateUnbounded<int>();
        room.Refused += _ => rejections.Writer.TryWrite(connections);
        client.Start();
        await room.WatchAsync().InTime();

        authorizer.Fails = true;
        await _connection!.StopAsync();

        for (var rejected = 0; rejected < 2; rejected++)
            Assert.Equal(2, await rejections.Reader.ReadAsync().AsTask().InTime());
    }

    private (PresenceHubClient Client, PresenceRoom Room) Open(HubApp app)
    {
        _connection = InMemoryServers.ConnectionBuilder().WithUrl(app.Hub).Build();
        var client = DisposeAfterTest(new PresenceHubClient(_connection));
        return (client, new PresenceRoom(client, Room));
    }

    private sealed class UserIdSequence(Queue<string?> next) : IUserIdProvider
    {
        public string? GetUserId(HubConnectionContext connection) => next.Dequeue();
    }

    private sealed class AuthenticatedOnlyAuthorizer : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayJoinAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        ) => new(Access(caller));

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(Access(caller));

        public override ValueTask<PresenceAccess> MayWatchAsync(
            PresenceCaller caller,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        ) => new(keys.Contains("admin") ? PresenceAccess.Refused("Cannot watch admin.") : Access(caller));

        private static PresenceAccess Access(PresenceCaller caller) =>
            caller.UserId is null ? PresenceAccess.Refused("please sign in") : PresenceAccess.Allowed;
    }

    private sealed class ThrowingAuthorizer : OpenAuthorizer
    {
        public bool Fails { get; set; }

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            Fails ? throw new InvalidOperationException("The database is unreachable.") : new(PresenceAccess.Allowed);
    }

    private sealed class Player
    {
        public string Name = "";
        public int Level;
        public Place Place;
    }

    private struct Place
    {
        public float X;
    }
}
