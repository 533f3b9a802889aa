using LiteNetLib;

namespace PresenceTracker.EndToEndTests.Docs;

/// <summary>Runs the UDP server of the tick loop guide on two nodes, with real clients.</summary>
public sealed class TickLoopGuideTests(ITestOutputHelper output) : IDisposable
{
    private const int PlayerCount = 200;

    private readonly List<NetManager> _clients = [];

    public void Dispose() => _clients.ForEach(client => client.Stop());

    [Fact]
    public async Task Both_servers_list_exactly_the_connected_players_after_random_quits()
    {
        var seed = ReplaySeed.Number ?? 1;
        output.WriteLine(ReplaySeed.Command(seed, nameof(TickLoopGuideTests)));
        var random = new Random(seed);

        // A stall of this process must not disconnect its clients.
        var source = CompiledProgram.SourceIn("docs", "guides", "tick-loop.md");
        using var program = new CompiledProgram(
            source.Replace("new NetManager(listener)", "new NetManager(listener) { DisconnectTimeout = 20_000 }", StringComparison.Ordinal)
        );
        int[] ports = [FreePorts.Take(), FreePorts.Take()];
        var nodePort = FreePorts.Take();
        await using var first = program.Start($"{ports[0]}", $"{nodePort}");
        await first.PrintsAsync("^Online:");
        await using var second = program.Start($"{ports[1]}", $"{FreePorts.Take()}", $"127.0.0.1:{nodePort}");
        await second.PrintsAsync("^Online:");

        // A login takes 300 ms, so players quit before, during and after it. Some return on the other server.
        Dictionary<string, int> connected = [];
        List<(int Tick, Action Act)> schedule = [];
        foreach (var player in Enumerable.Range(0, PlayerCount).Select(number => $"player{number}"))
        {
            var (server, joinsAt, kind) = (random.Next(2), random.Next(50), random.Next(4));
            var quitsAt = joinsAt + random.Next(1, 30);
            NetPeer? peer = null;
            schedule.Add((joinsAt, () => peer = Connect(player, ports[server])));
            if (kind > 0)
                schedule.Add((quitsAt, () => peer!.Disconnect()));
            if (kind == 1)
                schedule.Add((quitsAt + random.Next(25, 50), () => Connect(player, ports[1 - server])));
            if (kind <= 1)
                connected[player] = kind == 0 ? server : 1 - server;
        }

        for (var tick = 0; tick <= schedule.Max(step => step.Tick); tick++)
        {
            schedule.FindAll(step => step.Tick == tick).ForEach(step => step.Act());
            await TickAsync();
        }

        HashSet<string> onFirst = [],
            onSecond = [];
        await TickUntilAsync(Task.WhenAll(ListsAsync(first, onFirst, connected.Keys), ListsAsync(second, onSecond, connected.Keys)));
        Assert.Equal(connected.Count, _clients.Sum(client => client.ConnectedPeersCount));
        output.WriteLine($"Both servers list the {connected.Count} connected players of {PlayerCount}.");

        await second.KillAsync();
        await TickUntilAsync(ListsAsync(first, onFirst, connected.Keys.Where(player => connected[player] == 0)));
    }

    private static async Task ListsAsync(ConsoleProcess server, HashSet<string> listed, IEnumerable<string> expected)
    {
        while (!listed.SetEquals(expected))
        {
            var change = (await server.PrintsAsync(@"^(player\d+) (joined|left)$")).Groups;
            Assert.True(
                change[2].Value == "joined" ? listed.Add(change[1].Value) : listed.Remove(change[1].Value),
                $"Repeated: {change[0]}"
            );
        }
    }

    // In manual mode, a client has its own socket but no threads.
    private NetPeer Connect(string player, int port)
    {
        var client = new NetManager(new EventBasedNetListener())
        {
            IPv6Enabled = false,
            DisconnectTimeout = 20_000,
            MaxConnectAttempts = 40,
        };
        _clients.Add(client);
        Assert.True(client.StartInManualMode(IPAddress.Loopback, IPAddress.IPv6Loopback, 0));
        return client.Connect("127.0.0.1", port, player);
    }

    private async Task TickUntilAsync(Task task)
    {
        while (!task.IsCompleted)
            await TickAsync();
        await task;
    }

    private Task TickAsync()
    {
        const int tickMilliseconds = 20;
        foreach (var client in _clients)
        {
            client.PollEvents();
            client.ManualUpdate(tickMilliseconds);
        }

        return Task.Delay(tickMilliseconds);
    }
}
