using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.Tests.Clients.Model;
using static PresenceTracker.SignalR.Client.PresenceSubscriptionStatus;

namespace PresenceTracker.Tests.Clients.Rooms;

/// <summary>A list that does not arrive within SignalR's send timeout, on virtual time.</summary>
public sealed class LargeListTests
{
    private readonly VirtualScheduler _time = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_list_that_costs_three_connections_fails_and_the_rooms_behind_it_recover(bool repliesFirst)
    {
        var link = new SlowLink(_time) { RepliesFirst = repliesFirst };

        var rooms = Join(link, "large:1", "large:2", "chat");
        _time.Advance(seconds: 600);

        Assert.All(rooms[..2], room => Assert.Equal((Failed, PresenceErrorCodes.TooLarge), (room.Status, room.Error?.GetErrorCode())));
        Assert.Contains("WatchPage", rooms[0].Error!.Message, StringComparison.Ordinal);
        Assert.Equal((Active, 7), (rooms[2].Status, link.Connections));
    }

    [Theory]
    [InlineData(2, Active)]
    [InlineData(3, Failed)]
    public void Two_lost_connections_cause_no_error_and_a_failed_list_is_tried_on_a_later_one(int losses, PresenceSubscriptionStatus status)
    {
        var link = new SlowLink(_time) { SlowConnections = losses };
        var room = Join(link, "large:1")[0];
        _time.Advance(seconds: 600);
        Assert.Equal(status, room.Status);

        link.Disconnect();
        _time.Advance(seconds: 10);

        Assert.Equal(Active, room.Status);
    }

    [Theory]
    [InlineData("no list", 5, 15)]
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
        _time.Advance(seconds: 600);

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
        Array.ForEach(rooms, room => _ = room.JoinAsync("ann"));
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
            if (RepliesFirst || !_isBlocked)
                reply.SetResult(JsonElement.Parse("null"));
            if (_isBlocked)
                time.After(TimeSpan.FromSeconds(11), Disconnect);
            else if (topic != "no list")
                _handlers["presence_state"]([JsonSerializer.SerializeToElement(topic), JsonElement.Parse("{}")]);
        }
    }
}
