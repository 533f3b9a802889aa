using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Connections;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Sending;

/// <summary>A backlog ages only when the test advances the clock.</summary>
public sealed class ReplaceableMessageTests : WebServerTest
{
    private const string Cursor = "presence-cursor";
    private const string Replaced = "presence.clients.replaced";
    private const int Moves = 500;

    private readonly FakeTimeProvider _time = new();

    public static TheoryData<Transport> Transports => [.. Enum.GetValues<Transport>()];

    [Theory]
    [MemberData(nameof(Transports))]
    public async Task A_slow_client_gets_each_senders_last_value_and_every_ordinary_message_in_order(Transport transport)
    {
        var app = await StartAsync();
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var slow = await OpenBlockedAsync(app, transport, Room);
        for (var n = 1; n <= Moves; n++)
        {
            await app.Tracker.PublishAsync(Room, Cursor, $"ann {n}.", "ann");
            await app.Tracker.PublishAsync(Room, Cursor, $"server {n}.");
            await app.Tracker.PublishAsync(Room, "cursor", $"ordinary {n}.", "bob");
        }

        await ExpectReplacedAsync(metrics, 2 * (Moves - 1));

        await ReadAsync(slow, [$"ann {Moves}.", $"server {Moves}.", .. Series("ordinary")]);
        Assert.Equal(0, metrics.Read("presence.clients.missed"));
    }

    [Fact]
    public async Task A_value_replaces_none_with_another_topic_or_name_and_stays_behind_its_senders_ordinary_message()
    {
        var app = await StartAsync(options => options.ReplaceableMessages.Add("drag"));
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var slow = await OpenBlockedAsync(app, Transport.Socket, Room, "other");
        await PublishSeriesAsync(app, Room, "drag", "first");
        await PublishSeriesAsync(app, "other", "drag", "elsewhere");
        await PublishSeriesAsync(app, Room, Cursor, "pointer");
        await app.Tracker.PublishAsync(Room, "drop", "dropped", "ann");
        await PublishSeriesAsync(app, Room, "drag", "second");

        await ExpectReplacedAsync(metrics, 4 * (Moves - 1));

        await ReadAsync(slow, [$"first {Moves}.", $"elsewhere {Moves}.", $"pointer {Moves}.", "dropped", $"second {Moves}."]);
    }

    [Fact]
    public async Task A_client_that_is_only_briefly_behind_gets_every_value()
    {
        var app = await StartAsync();
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var slow = await OpenBlockedAsync(app, Transport.Socket, "other");
        await PublishSeriesAsync(app, "other", Cursor, "ann");
        _time.Advance(TimeSpan.FromSeconds(0.2));
        using var fast = await OpenBlockedAsync(app, Transport.Socket, Room);
        await PublishSeriesAsync(app, Room, Cursor, "ann");

        await ExpectReplacedAsync(metrics, Moves - 1, afterSeconds: 0.4);

        await ReadAsync(fast, Series("ann"));
    }

    [Fact]
    public async Task A_client_that_moves_to_another_node_gets_every_value()
    {
        var app = await StartAsync();
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var moving = await Listener.OpenAsync(
            app.Url,
            Transport.Hub,
            [Room],
            hasSmallBuffer: true,
            hub: "/hubs/presence?presence_move=true"
        );
        using var staying = await OpenBlockedAsync(app, Transport.Socket, Room);
        Array.ForEach(app.Services.GetRequiredService<ConnectionGate>().StopAdmitting(), connection => connection.AskToMove?.Invoke());
        await PublishSeriesAsync(app, Room, Cursor, "ann");

        await ExpectReplacedAsync(metrics, Moves - 1);

        await ReadAsync(moving, Series("ann"));
    }

    [Theory]
    [InlineData(1_200_000, 100_000_000)]
    [InlineData(100_000_000, 3_000_000)]
    public async Task Replaceable_messages_do_not_overflow_a_queue(int connectionBytes, int nodeBytes)
    {
        var app = await StartAsync(options => (options.ConnectionQueueBytesMax, options.NodeQueueBytesMax) = (connectionBytes, nodeBytes));
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var slow = await OpenBlockedAsync(app, Transport.Socket, Room);
        await app.Tracker.PublishAsync(Room, "said", "hello", "bob");

        for (var round = 1; round <= 10; round++)
            await PublishSeriesAsync(app, Room, Cursor, $"round {round}");

        Assert.Equal(0, metrics.Read("presence.clients.missed"));
        await ReadAsync(slow, ["hello", $"round 10 {Moves}."]);
    }

    [Fact]
    public async Task A_fast_client_gets_every_value_although_another_client_fills_the_nodes_queues()
    {
        var app = await StartAsync(options => options.NodeQueueBytesMax = 3_000_000);
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var fast = await Listener.OpenAsync(app.Url, Transport.Hub, [Room]);
        using var slow = await OpenBlockedAsync(app, Transport.Socket, "other");
        var copies = app.Services.GetRequiredService<SessionRegistry>().Budget.Copies;

        // Makes the fast client's messages wait for the node, and not for the client.
        using (copies.Reserve(this, Room, copies.Max / 2))
        {
            await app.Tracker.PublishAsync(Room, "large", new string('x', 70_000));
            foreach (var value in Series("ann").Take(3))
                await app.Tracker.PublishAsync(Room, Cursor, value + new string('x', 10_000), "ann");
            await PublishSeriesAsync(app, "other", Cursor, new string('x', 2_000));
            Assert.True(metrics.Read(Replaced) > 0);
        }

        await ReadAsync(fast, Series("ann").Take(3));
    }

    [Fact]
    public async Task An_old_backlog_shows_in_a_metric_and_one_warning_that_names_the_option()
    {
        using var log = new RecordingLoggerProvider("PresenceTracker.SignalR.Sessions");
        var app = await StartAsync(add: services => services.AddSingleton<ILoggerProvider>(log));
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var slow = await OpenBlockedAsync(app, Transport.Socket, Room);
        await PublishSeriesAsync(app, Room, "cursor", "ordinary");

        _time.Advance(TimeSpan.FromSeconds(12));

        Assert.Equal(12, metrics.Read("presence.clients.queued.age"));
        var (level, text) = await log.NextAsync();
        Assert.Equal(LogLevel.Warning, level);
        Assert.Matches("12 s.*'cursor' in topic 'room:1'.*ReplaceableMessages", text);

        // The replacement shows that the backlog has been checked again.
        await PublishSeriesAsync(app, Room, Cursor, new string('x', 200));
        await Expect.UntilAsync(() => metrics.Read(Replaced) > 0, "another check");
        await ReadAsync(slow, Series("ordinary"));
        Assert.Single(log.Entries);
    }

    private static IEnumerable<string> Series(string text) => Enumerable.Range(1, Moves).Select(n => $"{text} {n}.");

    private static async Task PublishSeriesAsync(HubApp app, string topic, string name, string text)
    {
        foreach (var payload in Series(text))
            await app.Tracker.PublishAsync(topic, name, payload, "ann");
    }

    private static async Task ReadAsync(Listener client, IEnumerable<string> texts)
    {
        foreach (var text in texts)
            Assert.True(await client.ReadUntilAsync(text).InTime(), text);
    }

    private static async Task<Listener> OpenBlockedAsync(HubApp app, Transport transport, params string[] topics)
    {
        var client = await Listener.OpenAsync(app.Url, transport, topics, hasSmallBuffer: true);
        await app.Tracker.PublishAsync(topics[0], "large", new string('x', 900_000));
        return client;
    }

    private async Task ExpectReplacedAsync(MeterProbe metrics, int count, double afterSeconds = 0.5)
    {
        _time.Advance(TimeSpan.FromSeconds(afterSeconds));
        await Expect.UntilAsync(() => metrics.Read(Replaced) > 0, "the backlog to be merged");
        Assert.Equal(count, metrics.Read(Replaced));
    }

    private async Task<HubApp> StartAsync(Action<PresenceHubOptions>? configure = null, Action<IServiceCollection>? add = null) =>
        DisposeAfterTest(await HubApp.StartAsync(add: HubApp.BatchingClock(_time) + add, configure: configure));
}
