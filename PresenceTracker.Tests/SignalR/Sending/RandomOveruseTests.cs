using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Tests.SignalR.Sending;

/// <summary>A seeded mix of clients that flood, do not read, read slowly and reconnect in a loop, against small budgets.</summary>
[Trait(Suite.Name, Suite.Slow)]
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RandomOveruseTests(ITestOutputHelper output) : WebServerTest
{
    private const int ConnectionBudget = 512 * 1024;
    private const int NodeBudget = 2 * 1024 * 1024;
    private const int MessageBytesMax = 200_000;
    private const int ClientsMax = 24;
    private const string WellBehavedRoom = "quiet";

    private static readonly string[] Rooms = [.. Enumerable.Range(0, 6).Select(room => $"room:{room}")];

    private static readonly Transport[] Transports = Enum.GetValues<Transport>();

    private readonly List<Misbehaving> _clients = [];
    private readonly FakeTimeProvider _time = new();

    public static TheoryData<ulong> Seeds => [.. ReplaySeed.Or(Enumerable.Range(1, LongTests.AreOn ? 10 : 1)).Select(seed => (ulong)seed)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Queued_bytes_stay_within_the_budgets_and_other_clients_lose_nothing(ulong seed)
    {
        output.WriteLine(ReplaySeed.Command(seed, nameof(RandomOveruseTests), "PRESENCE_LONG_TESTS=1"));
        var app = DisposeAfterTest(
            await HubApp.StartAsync(
                add: services => services.AddSingleton<TimeProvider>(_time),
                configure: options => (options.ConnectionQueueBytesMax, options.NodeQueueBytesMax) = (ConnectionBudget, NodeBudget)
            )
        );
        var sessions = app.Services.GetRequiredService<SessionRegistry>();
        var (budget, random) = (sessions.Budget, new Prng(seed));
        using var ann = await Listener.OpenAsync(app.Url, Transport.Hub, [WellBehavedRoom], key: "ann");
        using var bob = await Listener.OpenAsync(app.Url, Transport.Socket, [WellBehavedRoom], key: "bob");

        // Copies are the large payloads that SignalR buffers per connection. Polled bytes wait in long-polling sessions.
        var peak = (Connection: 0L, Messages: 0L, Presence: 0L, Copies: 0L, Polled: 0L);

        for (var step = 0; step < (LongTests.AreOn ? 1_500 : 150); step++)
        {
            await MisbehaveAsync(app, random, step);
            _time.Advance(TimeSpan.FromMilliseconds(50));
            await (step % 2 == 0 ? ann : bob).SendMessageAsync(WellBehavedRoom, $"#{step}#");
            Assert.True(await bob.ReadUntilAsync($"#{step}#") && await ann.ReadUntilAsync($"#{step}#"));
            peak = (
                Math.Max(peak.Connection, sessions.All.Max(session => session.Outbox.Bytes)),
                Math.Max(peak.Messages, budget.Messages.Bytes),
                Math.Max(peak.Presence, budget.Presence.Bytes),
                Math.Max(peak.Copies, budget.Copies.Bytes),
                Math.Max(peak.Polled, sessions.PolledFrames.Bytes)
            );
        }

        // The lower bounds show that the run reached the budgets. A pool can exceed its limit by one payload, and 64 KiB per client.
        output.WriteLine($"[figure] peak bytes: {peak}");
        Assert.InRange(peak.Connection, ConnectionBudget / 2, ConnectionBudget);
        Assert.InRange(peak.Messages, budget.Messages.Max / 2, budget.Messages.Max + MessageBytesMax + (ClientsMax * 64 * 1024));
        Assert.InRange(peak.Presence, 1, budget.Presence.Max + (ClientsMax * 64 * 1024));
        Assert.InRange(peak.Copies, 1, budget.Copies.Max + MessageBytesMax + 100);
        Assert.InRange(peak.Polled, 1, sessions.PolledFrames.Max + (ClientsMax * 64 * 1024 / 4));

        foreach (var client in _clients)
            await client.EndAsync();
        ann.Dispose();
        bob.Dispose();
        await Expect.UntilAsync(IsReleased, "all memory to be released", () => string.Join(", ", Held()));

        long[] Held() =>
            [
                sessions.All.Count(),
                budget.Messages.Bytes,
                budget.Presence.Bytes,
                budget.Copies.Bytes,
                sessions.PolledFrames.Bytes,
                sessions.Uploads.Bytes,
            ];

        // Abandoned long-polling sessions end by a timeout.
        bool IsReleased()
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return Held().All(held => held == 0);
        }
    }

    private static async Task FloodAsync(Listener client, string topic, string text)
    {
        try
        {
            for (var n = 0; n < 10; n++)
                await client.SendMessageAsync(topic, text);
        }
        catch (Exception closed) when (Listener.IsConnectionClosed(closed))
        {
            // The server has closed the connection, or the test has.
        }
    }

    private async Task MisbehaveAsync(HubApp app, Prng random, int step)
    {
        var room = Rooms[random.Next(Rooms.Length)];
        var client = _clients.Count < ClientsMax ? null : _clients[random.Next(ClientsMax)];
        var length = random.Next(MessageBytesMax - 2);
        switch (client is null ? 0 : random.Next(10))
        {
            case 0:
                var transport = Transports[client is null ? _clients.Count % Transports.Length : random.Next(Transports.Length)];
                if (client is not null && _clients.Remove(client))
                    await client.EndAsync();
                _clients.Add(
                    new(await Listener.OpenAsync(app.Url, transport, [room], hasSmallBuffer: true, key: "greedy"), transport, room)
                );
                break;
            case 1 when client is { Transport: not Transport.EventStream, Sending.IsCompleted: true }:
                client.Sending = FloodAsync(client.Listener, client.Topic, new string('x', length % 30_000));
                break;
            case 2 or 3 when client is { Reading.IsCompleted: true }:
                client.Reading = client.Listener.ReadSomeAsync();
                break;
            case 4:
                for (var n = 0; n < 10; n++)
                {
                    await app.Tracker.TrackOrUpdateAsync(
                        room,
                        "busy",
                        Owner.Connection("busy"),
                        new
                        {
                            step,
                            n,
                            text = new string('x', 3_000),
                        }
                    );
                }

                break;
            case > 4:
                await app.Tracker.PublishAsync(room, "said", new string('x', length));
                break;
        }
    }

    private sealed class Misbehaving(Listener listener, Transport transport, string topic)
    {
        public Listener Listener => listener;

        public Transport Transport => transport;

        public string Topic => topic;

        public Task Sending { get; set; } = Task.CompletedTask;

        public Task Reading { get; set; } = Task.CompletedTask;

        public Task EndAsync()
        {
            listener.Dispose();
            return Task.WhenAll(Sending, Reading).InTime();
        }
    }
}
