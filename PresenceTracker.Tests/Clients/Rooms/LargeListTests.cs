using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.Tests.Clients.Model;
using static PresenceTracker.SignalR.Client.PresenceSubscriptionStatus;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>A list that does not arrive within SignalR's send timeout, on virtual time.</summary>
public sealed class LargeListTests
{
    private readonly VirtualScheduler _time = new();
    private Task[] _joins = [];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_list_that_costs_three_connections_fails_and_the_rooms_behind_it_recover(bool repliesFirst)
    {
        var link = new SlowLink(_time) { RepliesFirst = repliesFirst };

        var rooms = Join(link, "large:1", "large:2", "chat");
        _time.Advance(seconds: 900);

        Assert.All(rooms[..2], room => Assert.Equal((Failed, PresenceErrorCodes.TooLarge), (room.Status, room.Error?.GetErrorCode())));
        Assert.Contains("WatchPage", rooms[0].Error!.Message, StringComparison.Ordinal);
        Assert.Equal((Active, repliesFirst ? 15 : 13), (rooms[2].Status, link.Connections));
    }

    [Theory]
    [InlineData(2, true, Active)]
    [InlineData(3, true, Failed)]
    [InlineData(3, false, Failed)]
    [InlineData(5, false, Failed)]
    [InlineData(9, true, Failed)]
    public async Task A_room_recovers_by_itself_after_connections_that_went_silent(
        int losses,
        bool repliesFirst,
        PresenceSubscriptionStatus meanwhile
    )
    {
        var room = Join(new SlowLink(_time) { SlowConnections = losses, RepliesFirst = repliesFirst }, "large:1")[0];
        _time.Advance(seconds: 50);
        Assert.Equal(meanwhile, room.Status);

        _time.Advance(seconds: 3_000);

        Assert.Equal((Active, null), (room.Status, room.Error));
        await _joins[0].InTime();
    }

    [Fact]
    public void A_large_list_is_retried_ever_less_often_whatever_else_reconnects_and_not_after_a_leave()
    {
        var link = new SlowLink(_time);
        var rooms = Join(link, "large:1", "chat");
        _time.Advance(seconds: 600);
        Assert.Equal(7, link.LargeLists);

        link.Disconnect();
        _time.Advance(seconds: 5);
        Assert.Equal((Failed, Active, 7), (rooms[0].Status, rooms[1].Status, link.LargeLists));

        _time.Advance(seconds: 3_000);
        Assert.Equal((Failed, Active, 12), (rooms[0].Status, rooms[1].Status, link.LargeLists));

        _ = rooms[0].LeaveAsync();
        _time.Advance(seconds: 3_000);
        Assert.Equal(12, link.LargeLists);
    }

    [Fact]
    public async Task A_first_join_that_never_gets_its_reply_throws_after_six_connections()
    {
        var link = new SlowLink(_time) { RepliesFirst = false };

        Join(link, "large:1");
        _time.Advance(seconds: 3_000);

        var error = await Assert.ThrowsAnyAsync<HubException>(() => _joins[0].InTime());
        Assert.Equal((PresenceErrorCodes.TooLarge, 6), (error.GetErrorCode(), link.LargeLists));
    }

    [Theory]
    [InlineData("no list", 5, 15)]
    [InlineData("no reply", 8, 15)]
    [InlineData("no reply", 1, 200)]
    public void A_hub_that_sends_no_list_or_hangs_causes_no_error(string topic, int drops, int secondsBetweenDrops)
    {
        var link = new SlowLink(_time);
        var room = Join(link, topic)[0];

        for (var drop = 0; drop < drops; drop++)
        {
            _time.Advance(secondsBetweenDrops);
            Assert.Equal(Pending, room.Status);
            link.Disconnect();
        }
    }

    [Fact]
    public void A_large_list_that_the_server_first_holds_back_fails_after_three_connections()
    {
        var link = new SlowLink(_time);

        var room = Join(link, "held back")[0];
        _time.Advance(seconds: 60);

        Assert.Equal((Failed, 4), (room.Status, link.Connections));
    }

    [Fact]
    public void A_small_room_does_not_fail_because_a_large_list_overtakes_it()
    {
        var rooms = Join(new SlowLink(_time) { RepliesFirst = false }, "slow join", "large:1");
        _time.Advance(seconds: 600);

        Assert.Equal((Active, Failed), (rooms[0].Status, rooms[1].Status));
    }

    private PresenceRoom[] Join(SlowLink link, params string[] topics)
    {
        var client = new PresenceHubClient(link, new() { SynchronizationContext = _time.Context }, _time, new Random(1));
        var rooms = Array.ConvertAll(topics, topic => new PresenceRoom(client, topic));
        client.Start();
        _joins = [.. rooms.Select(room => room.JoinAsync("ann"))];
        return rooms;
    }

    /// <summary>Delivers nothing after the start of a large list, and closes 11 s later.</summary>
    private sealed class SlowLink(VirtualScheduler time) : IHubTransport
    {
        private readonly Dictionary<string, Action<JsonElement[]>> _handlers = [];
        private TaskCompletionSource<Exception?> _closed = new();
        private bool _isBlocked;

        public bool RepliesFirst { get; init; } = true;

        public int SlowConnections { get; init; } = int.MaxValue;

        public int Connections { get; private set; }

        public int LargeLists { get; private set; }

        public Func<Task<string?>>? TokenProvider { get; set; }

        public void On(string name, int argumentCount, Action<JsonElement[]> handler) => _handlers[name] = handler;

        public Task<Task<Exception?>> ConnectAsync(CancellationToken cancellationToken)
        {
            (_closed, _isBlocked, Connections) = (new(), false, Connections + 1);
            return Task.FromResult(_closed.Task);
        }

        public void Disconnect() => _closed.TrySetResult(new IOException("The socket closed."));

        public Task<JsonElement> InvokeAsync(string method, object?[] arguments)
        {
            var reply = new TaskCompletionSource<JsonElement>();
            var topic = method == "Join" ? (string)arguments[0]! : "no list";
            time.After(TimeSpan.FromSeconds(topic == "slow join" ? 0.5 : 0.1), () => Respond(topic, reply));
            return reply.Task;
        }

        public ValueTask DisposeAsync() => default;

        private void Respond(string topic, TaskCompletionSource<JsonElement> reply)
        {
            if (_isBlocked || topic == "no reply")
                return;

            if (topic == "held back")
            {
                reply.SetResult(JsonElement.Parse("null"));
                time.After(TimeSpan.FromSeconds(5), () => Respond("large", new()));
                return;
            }

            _isBlocked = topic.StartsWith("large", StringComparison.Ordinal) && Connections <= SlowConnections;
            LargeLists += _isBlocked ? 1 : 0;
            if (RepliesFirst || !_isBlocked)
                reply.SetResult(JsonElement.Parse("null"));
            if (_isBlocked)
                time.After(TimeSpan.FromSeconds(11), Disconnect);
            else if (topic != "no list")
                _handlers["presence_state"]([JsonSerializer.SerializeToElement(topic), JsonElement.Parse("{}")]);
        }
    }
}
