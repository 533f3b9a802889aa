using System.Net.WebSockets;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Timeouts;

namespace PresenceTracker.Tests.Overload;

/// <summary>A connection with a backlog of messages, on a node whose load the test chooses.</summary>
public sealed class MessageFloodTests : VirtualNodesTest
{
    private const int Backlog = 60;

    private readonly ConcurrentQueue<IThreadPoolWorkItem> _behindOtherWork = new();
    private readonly ConcurrentQueue<int> _published = new();

    public enum Sender
    {
        Hub,
        ConcurrentHub,
        Socket,
    }

    private FakeRuntime Runtime => field ??= new(Time) { OnEnqueued = Run };

    [Theory]
    [InlineData(Sender.Hub, false)]
    [InlineData(Sender.Hub, true)]
    [InlineData(Sender.ConcurrentHub, false)]
    [InlineData(Sender.ConcurrentHub, true)]
    [InlineData(Sender.Socket, false)]
    [InlineData(Sender.Socket, true)]
    public async Task A_backlog_waits_behind_other_work_and_arrives_in_order_even_if_its_sender_closes(Sender kind, bool closes)
    {
        var app = await StartAsync(delay: 0.2);
        using var flooder = await JoinAsync(app, kind);
        using var other = await JoinAsync(app, kind);
        await PreloadAsync(flooder, kind, perSecond: 400);

        await SendBacklogAsync(flooder, kind, 0, Backlog / 2);
        await SendBacklogAsync(flooder, kind, Backlog / 2, Backlog / 2);
        for (var line = 0; line < 10; line++)
            await SendBacklogAsync(other, kind, -1, 1);
        var whilePaused = _published.ToArray();
        if (closes)
            await flooder.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, default);
        await Time.AdvanceAsync(Seconds(0.1));
        Resume();

        Assert.Equal([.. Enumerable.Range(0, 6), .. Enumerable.Repeat(-1, 10)], whilePaused);
        await Time.AdvanceAsync(Seconds(1));
        Assert.Equal(Enumerable.Range(0, Backlog), _published.Where(number => number >= 0));
    }

    [Theory]
    [InlineData(0, 400, true)]
    [InlineData(0.2, 40, true)]
    [InlineData(0.2, 400, false)]
    public async Task A_burst_is_not_paused_on_an_idle_node_among_few_messages_or_without_protection(double delay, int rate, bool protects)
    {
        var app = await StartAsync(delay, protects);
        using var bot = await JoinAsync(app, Sender.Hub);
        await PreloadAsync(bot, Sender.Hub, rate);

        await SendBacklogAsync(bot, Sender.Hub, 0, Backlog);

        Assert.Equal(Enumerable.Range(0, Backlog), _published);
    }

    [Theory]
    [InlineData(Sender.Hub)]
    [InlineData(Sender.Socket)]
    public async Task Messages_that_pile_up_during_a_pause_are_not_rate_limited_but_a_later_burst_is(Sender kind)
    {
        var app = await StartAsync(delay: 0.2, add: services => services.Configure<PresenceHubOptions>(hub => hub.MessagesBurst = 50));
        using var sender = await JoinAsync(app, kind);
        await PreloadAsync(sender, kind, perSecond: 400);

        for (var first = 0; first < 200; first += 20)
            await SendBacklogAsync(sender, kind, first, 20);
        Resume();
        await Time.AdvanceAsync(Seconds(20));
        await SendBacklogAsync(sender, kind, 200, 200);

        Assert.Equal(Enumerable.Range(0, 250), _published);
    }

    [Fact]
    public async Task One_hub_call_that_sends_many_messages_is_not_paused()
    {
        var app = await StartAsync(delay: 0.2, add: services => services.Configure<HubOptions>(hub => hub.AddFilter(new Repeater())));
        using var sender = await JoinAsync(app, Sender.Hub);
        await PreloadAsync(sender, Sender.Hub, perSecond: 400);

        await SendAsync(sender, Call("SendToTopic", Room, "repeated", 1));
        await Time.AdvanceAsync(Seconds(0.1));
        var published = _published.Count;
        Resume();

        Assert.Equal(Backlog, published);
    }

    [Theory]
    [InlineData(Sender.Socket, 11, Backlog)]
    [InlineData(Sender.Socket, 5, 12)]
    [InlineData(Sender.Hub, 11, 12)]
    public async Task Only_a_socket_that_risks_its_heartbeat_timeout_catches_up_without_pauses(Sender kind, int seconds, int expected)
    {
        var app = await StartAsync(delay: 0.2);
        using var flooder = await JoinAsync(app, kind);
        using var other = await JoinAsync(app, Sender.Hub);
        await PreloadAsync(flooder, kind, perSecond: 400);
        await SendBacklogAsync(flooder, kind, 0, Backlog);
        await Time.AdvanceAsync(Seconds(seconds - 3));

        // Keeps the node shedding for three seconds, with batches that are too small to be paused.
        for (var batch = 0; batch < 200; batch++)
        {
            await SendAsync(other, string.Concat(Enumerable.Repeat(Call("SendToTopic", Room, "moved", -1), 5)));
            await Time.AdvanceAsync(Seconds(0.015));
        }

        Assert.True(_behindOtherWork.TryDequeue(out var pause));
        Run(pause);
        await Time.AdvanceAsync(Seconds(0.1));
        var published = _published.Count(number => number >= 0);
        Resume();

        Assert.Equal(expected, published);
    }

    private static void Run(IThreadPoolWorkItem item) => ThreadPool.UnsafeQueueUserWorkItem(item, preferLocal: false);

    private static Task SendAsync(WebSocket socket, string text) =>
        socket.SendAsync(Encoding.UTF8.GetBytes(text), WebSocketMessageType.Text, endOfMessage: true, default);

    private static string Call(string target, params object[] arguments) =>
        $$"""{"type":1,"target":"{{target}}","arguments":{{JsonSerializer.Serialize(arguments)}}}""" + '\u001e';

    private void Resume()
    {
        Runtime.OnEnqueued = Run;
        while (_behindOtherWork.TryDequeue(out var item))
            Run(item);
    }

    private async Task SendBacklogAsync(WebSocket socket, Sender kind, int first, int count)
    {
        var numbers = Enumerable.Range(first, count);
        if (kind == Sender.Socket)
        {
            // The node reads on another thread. Holding its first message there lets the others form a backlog.
            lock (_published)
            {
                foreach (var number in numbers)
                    _ = SendAsync(socket, $"""["1",null,"{Room}","moved",{number}]""");
            }
        }
        else
        {
            await SendAsync(socket, string.Concat(numbers.Select(number => Call("SendToTopic", Room, "moved", number))));
        }

        await Time.AdvanceAsync(Seconds(0.1));
    }

    private async Task PreloadAsync(WebSocket socket, Sender kind, int perSecond)
    {
        for (var tenth = 0; tenth < 20; tenth++)
            await SendBacklogAsync(socket, kind, 0, perSecond / 10);
        await SendAsync(socket, kind == Sender.Socket ? """[null,"1","phoenix","heartbeat",{}]""" : "{\"type\":6}\u001e");
        await Time.AdvanceAsync(Seconds(0.1));
        _published.Clear();
        Runtime.OnEnqueued = _behindOtherWork.Enqueue;
    }

    private async Task<WebSocket> JoinAsync(HubApp app, Sender kind)
    {
        var url = SocketClient.UrlOf(app.Url, "?vsn=2.0.0");
        var socket = await InMemoryServers
            .ConnectAsync(kind == Sender.Socket ? url : new Uri(url, "/hubs/presence"), [], [], default)
            .InTime();
        var optIn = kind == Sender.ConcurrentHub ? Call("EnableConcurrentPresenceCalls") : "";
        await SendAsync(
            socket,
            kind == Sender.Socket
                ? $$"""["1","1","{{Room}}","phx_join",{"key":"ann"}]"""
                : """{"protocol":"json","version":1}""" + '\u001e' + optIn + Call("Join", Room, "ann", new { })
        );
        await Time.AdvanceAsync(Seconds(1));
        return socket;
    }

    private async Task<HubApp> StartAsync(double delay, bool protects = true, Action<IServiceCollection>? add = null)
    {
        var app = await Runtime.UseAsync(() =>
            StartAppAsync(services =>
            {
                add?.Invoke(services);
                services.Configure<PresenceTrackerOptions>(options =>
                    options.Hocon += protects ? "" : "\npresence.overload-protection = off"
                );
            })
        );
        var subscribing = app.Tracker.HandlePublicationsAsync(Room, (message, _) =>
        {
            lock (_published)
                _published.Enqueue(JsonSerializer.Deserialize<int>(message.Payload.Span));
        });
        await Time.RunAsync(subscribing);
        DisposeAfterTest(await subscribing);
        Runtime.ReadDelay = Seconds(delay);
        return app;
    }

    private sealed class Repeater : IHubFilter
    {
        public async ValueTask<object?> InvokeMethodAsync(
            HubInvocationContext invocationContext,
            Func<HubInvocationContext, ValueTask<object?>> next
        )
        {
            for (var sent = 1; sent < Backlog && invocationContext.HubMethodArguments is [_, "repeated", _]; sent++)
                await next(invocationContext);
            return await next(invocationContext);
        }
    }
}
