using CsCheck;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Clients.Model;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>The .NET client changes nodes while messages arrive, on virtual time.</summary>
public sealed class ClientMoveTests
{
    [Fact]
    public void A_move_changes_no_status_and_delivers_every_message_once_and_in_order() =>
        Gen.Select(Gen.Int, Gen.Int[0, 3])
            .ForAll(
                scenario =>
                {
                    var user = new User(new(scenario.Item1));
                    var (server, first) = (user.Server, user.Server.Connections[0]);
                    _ = server.AskToMoveAsync(rejectedAttempts: scenario.Item2);
                    user.Tick(count: 200, each: number => _ = user.Room.SendAsync("own", number));

                    Assert.NotSame(first, Assert.Single(server.Connections));
                    Assert.Empty(user.Events);
                    Assert.Equal(Enumerable.Range(0, 200), user.Received("tick"));
                    Assert.Equal(Enumerable.Range(0, 200), user.Received("own"));
                },
                iter: 20
            );

    [Fact]
    public void A_fault_during_a_move_repeats_no_message_and_every_gap_is_reported() =>
        Gen.Select(Gen.Int, Gen.Int[0, 25], Gen.Int[0, 2])
            .ForAll(
                scenario =>
                {
                    var (seed, faultAt, fault) = scenario;
                    var user = new User(new(seed));
                    _ = user.Server.AskToMoveAsync(rejectedAttempts: 0);
                    user.Tick(count: 100, each: number =>
                    {
                        if (number == faultAt && fault == 2)
                            Enumerable.Repeat(PresenceErrorCodes.Unavailable, 6).ToList().ForEach(user.Server.Errors.Enqueue);
                        else if (number == faultAt)
                            user.Server.Connections[fault == 0 ? 0 : ^1].Close(new IOException());
                    });

                    var received = user.Received("tick");
                    Assert.Equal(received.Distinct().Order(), received);
                    Assert.True(received.Count == 100 || user.Events.Contains("missed"));
                    Assert.Single(user.Server.Connections);
                },
                iter: 100
            );

    [Fact]
    public void A_new_message_with_equal_content_just_after_a_reconnect_is_delivered()
    {
        var user = new User(new());
        user.Server.Publish("lobby", 1);
        user.Server.Time.Advance(seconds: 1);
        user.Server.DropConnection();
        user.Server.Time.Advance(seconds: 3);
        user.Events.Clear();

        user.Server.Publish("lobby", 1);
        user.Server.Time.Advance(seconds: 1);

        Assert.Equal([1, 1], user.Received("tick"));
        Assert.Empty(user.Events);
    }

    [Fact]
    public void Attempts_share_an_ID_and_the_place_of_the_login_until_it_is_replaced()
    {
        var user = new User(new());
        var server = user.Server;
        server.Connections[0].Send("presence_login", "place");
        server.Time.Advance(seconds: 1);
        server.Errors.Enqueue(PresenceErrorCodes.Superseded);
        _ = user.Room.UpdateAsync(new { n = 2 });
        server.Time.Advance(seconds: 5);

        // The second connection has joined without presence_login, as on a server that does not limit logins.
        server.DropConnection();
        server.Time.Advance(seconds: 5);
        server.Connections[0].DeliverClosingNotice(PresenceErrorCodes.Replaced);
        user.Client.Start();
        server.Time.Advance(seconds: 1);

        var parts = server.Attempts.ConvertAll(attempt => attempt.Split('.'));
        Assert.Equal([2, 3, 2, 2], parts.Select(part => part.Length));
        Assert.Equal((parts[0][0], "place"), (parts[1][0], parts[1][2]));
        Assert.True(JsonSerializer.Deserialize<int>(parts[1][1]) > JsonSerializer.Deserialize<int>(parts[0][1]));
        Assert.NotEqual(parts[0][0], parts[3][0]);
        Assert.Throws<ArgumentException>(() => new PresenceHubClient("http://localhost/hub", options: new() { ClientId = "short" }));
    }

    [Fact]
    public async Task A_message_and_a_leave_at_any_moment_of_a_move_take_effect()
    {
        for (var moment = 0; moment < 25; moment++)
        {
            var user = MoveUntil(moment);
            var calls = Task.WhenAll(user.Room.SendAsync("bye"), user.Room.LeaveAsync());
            user.Server.Time.Advance(seconds: 0.5);

            await calls.InTime();
            Assert.False(user.Server.IsOnline("me"));
        }
    }

    [Fact]
    public void A_move_does_not_undo_a_removal_by_an_operator()
    {
        for (var moment = 0; moment < 8; moment++)
        {
            var user = MoveUntil(moment);
            user.Server.Connections[0].Remove("lobby");
            user.Server.Time.Advance(seconds: 30);

            Assert.Equal(PresenceErrorCodes.Disconnected, user.Room.Error?.GetErrorCode());
            Assert.False(user.Server.IsOnline("me"));
        }
    }

    private static User MoveUntil(int moment)
    {
        var user = new User(new());
        _ = user.Server.AskToMoveAsync(rejectedAttempts: 0);
        user.Server.Time.Advance(seconds: moment * 0.02);
        return user;
    }

    private sealed class User
    {
        private readonly List<RoomMessage> _messages = [];

        public User(SimulatedServer server)
        {
            (Server, Client) = (server, server.CreateClient());
            Room = new PresenceRoom(Client, "lobby");
            Room.MessageReceived += _messages.Add;
            Client.Start();
            Client.Friends.Add("me");
            var page = Client.WatchPage("lobby", offset: 0, limit: 5);
            _ = Room.JoinAsync("me");
            server.Time.Advance(seconds: 5);

            Client.StatusChanged += status => Events.Add($"client {status}");
            Client.HandlerFailed += error => Events.Add($"{error}");
            Client.Connected += () => Events.Add("connected");
            Client.Friends.StatusChanged += status => Events.Add($"friends {status}");
            page.StatusChanged += status => Events.Add($"page {status}");
            Room.StatusChanged += status => Events.Add($"room {status}");
            Room.Changed += changes => Events.AddRange(changes.Where(change => change.IsOfKey).Select(change => $"{change.Kind}"));
            Room.MessagesMissed += _ => Events.Add("missed");
        }

        public SimulatedServer Server { get; }

        public PresenceHubClient Client { get; }

        public PresenceRoom Room { get; }

        public List<string> Events { get; } = [];

        public List<int> Received(string name) =>
            [.. _messages.Where(message => message.Name == name).Select(message => message.As<int>())];

        public void Tick(int count, Action<int> each)
        {
            for (var number = 0; number < count; number++)
            {
                Server.Publish("lobby", number);
                each(number);
                Server.Time.Advance(seconds: 0.025);
            }

            Server.Time.Advance(seconds: 60);
        }
    }
}
