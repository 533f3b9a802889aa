using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.Tests.Clients.Model;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>A server that goes silent, and the cases that only look like it, on virtual time.</summary>
public sealed class SilentServerTests
{
    private readonly VirtualScheduler _time = new();
    private readonly List<Exception?> _losses = [];
    private readonly ClientClock _clock;
    private Link _link = null!;
    private PresenceHubClient _client = null!;
    private PresenceRoom _room = null!;

    public SilentServerTests() => _clock = new(_time);

    [Theory]
    [InlineData(false, 0, 15)]
    [InlineData(false, 4, 15)]
    [InlineData(false, 7.8, 15)]
    [InlineData(false, 60, 15)]
    [InlineData(true, 0, 18)]
    [InlineData(true, 60, 18)]
    public void A_paused_server_is_left_in_time(bool isShared, double idleSeconds, int withinSeconds)
    {
        Join(new(_time) { IsShared = isShared });
        _time.Advance(idleSeconds);

        AssertNoticesPause(withinSeconds);
    }

    [Fact]
    public void A_paused_server_is_left_within_18_s_while_an_update_is_pending()
    {
        Join(new(_time));
        _time.After(TimeSpan.FromSeconds(1), () => _ = _room.UpdateAsync(new { n = 1 }));

        AssertNoticesPause(withinSeconds: 18);
    }

    [Fact]
    public void An_idle_client_probes_every_8_s()
    {
        Join(new(_time));

        _time.Advance(seconds: 80);

        Assert.Equal(10, _link.Probes);
    }

    [Fact]
    public void A_message_whose_parts_keep_arriving_causes_no_reconnect()
    {
        Join(new(_time));

        _link.Hold();
        ReceiveEvery(seconds: 12, times: 10);
        _link.Release();

        AssertNoticesPause(withinSeconds: 15);
    }

    [Fact]
    public void A_list_that_is_invisible_for_25_s_causes_no_reconnect()
    {
        Join(new(_time));

        _link.Hold();
        _ = new PresenceRoom(_client, "large").JoinAsync("ann");
        _time.Advance(seconds: 25);
        _link.Release();

        AssertNoticesPause(withinSeconds: 15);
    }

    [Fact]
    public void A_call_of_the_application_that_takes_25_s_causes_no_reconnect()
    {
        Join(new(_time) { IsShared = true, HasApplicationCall = true });

        _link.Hold();
        _time.Advance(seconds: 25);
        _link.HasApplicationCall = false;
        _link.Release();

        AssertNoticesPause(withinSeconds: 18);
    }

    // A ping can be a second later than the hub's KeepAliveInterval.
    [Theory]
    [InlineData(16, 30, 18)]
    [InlineData(61, 120, 63)]
    public void A_blocked_hub_that_keeps_pinging_causes_no_reconnect(int pingSeconds, int timeoutSeconds, int withinSeconds)
    {
        Join(new(_time) { IsShared = true, ServerTimeout = TimeSpan.FromSeconds(timeoutSeconds) });

        _link.Hold();
        ReceiveEvery(pingSeconds, times: 10);
        _link.Release();

        AssertNoticesPause(withinSeconds);
    }

    [Fact]
    public void A_client_that_is_suspended_after_its_probe_reads_the_reply_before_it_gives_up()
    {
        Join(new(_time));
        _link.Hold();
        _time.Advance(seconds: 7);
        _clock.Lateness = TimeSpan.FromSeconds(60);
        _time.Advance(seconds: 1);
        _clock.Lateness = TimeSpan.Zero;
        Assert.Equal(1, _link.Probes);

        // The overdue timer runs before the reply is read.
        _time.Advance(seconds: 62);
        _link.Release();

        AssertNoticesPause(withinSeconds: 15);
    }

    private void Join(Link link)
    {
        _link = link;
        _client = new PresenceHubClient(link, new() { SynchronizationContext = _time.Context }, _clock, new Random(1));
        _client.Disconnected += _losses.Add;
        _room = new PresenceRoom(_client, "lobby");
        _client.Start();
        _ = _room.JoinAsync("ann");
        _time.Advance(seconds: 0.5);
    }

    private void ReceiveEvery(int seconds, int times)
    {
        for (var time = 0; time < times; time++)
        {
            _time.Advance(seconds);
            _link.ReceiveCount++;
        }
    }

    /// <summary>Pauses the server, and checks that the client has reconnected in time, and never before.</summary>
    private void AssertNoticesPause(int withinSeconds)
    {
        _time.Advance(seconds: 0.1);
        Assert.Empty(_losses);

        _link.Hold();
        _time.Advance(withinSeconds);
        Assert.StartsWith("The server did not respond for ", Assert.Single(_losses)!.Message, StringComparison.Ordinal);

        _time.Advance(seconds: 1);
        Assert.Equal(PresenceSubscriptionStatus.Active, _room.Status);
    }

    private sealed class ClientClock(VirtualScheduler time) : TimeProvider
    {
        /// <summary>Delays the timers that are created from now on.</summary>
        public TimeSpan Lateness { get; set; }

        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            time.CreateTimer(callback, state, dueTime + Lateness, period);
    }

    /// <summary>A hub that accepts every call, and lists every topic as empty.</summary>
    private sealed class Link(VirtualScheduler time) : IHubTransport
    {
        private readonly Dictionary<string, Action<JsonElement[]>> _handlers = [];
        private TaskCompletionSource<Exception?> _closed = new();

        // Null while replies flow.
        private List<Action>? _heldReplies;

        public bool IsShared { get; init; }

        public bool HasApplicationCall { get; set; }

        public int? ReceiveCount { get; set; } = 0;

        public TimeSpan ServerTimeout { get; init; } = HubConnection.DefaultServerTimeout;

        public int Probes { get; private set; }

        public Func<Task<string?>>? TokenProvider { get; set; }

        public void Hold() => _heldReplies = [];

        public void Release()
        {
            var replies = _heldReplies!;
            _heldReplies = null;
            ReceiveCount++;
            replies.ForEach(reply => reply());
        }

        public void On(string name, int argumentCount, Action<JsonElement[]> handler) => _handlers[name] = handler;

        public Task<Task<Exception?>> ConnectAsync(CancellationToken cancellationToken)
        {
            (_closed, _heldReplies) = (new(), null);
            return Task.FromResult(_closed.Task);
        }

        public void Disconnect() => _closed.TrySetResult(null);

        public Task<JsonElement> InvokeAsync(string method, object?[] arguments)
        {
            Probes += method == "presence.probe" ? 1 : 0;
            var result = new TaskCompletionSource<JsonElement>();
            if (_heldReplies is null)
                time.After(TimeSpan.FromMilliseconds(10), Reply);
            else
                _heldReplies.Add(Reply);
            return result.Task;

            void Reply()
            {
                ReceiveCount++;
                result.SetResult(JsonElement.Parse("null"));
                if (method == "Join")
                    _handlers["presence_state"]([JsonSerializer.SerializeToElement((string)arguments[0]!), JsonElement.Parse("{}")]);
            }
        }

        public ValueTask DisposeAsync() => default;
    }
}
