using PresenceTracker.EndToEndTests.Support.Lobbies;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Callers that race for rooms on real servers, which are then paused and killed.</summary>
public sealed class RoomRaceTests(ITestOutputHelper output) : WebServerTest
{
    private static readonly string[] Rooms = [.. Enumerable.Range(0, LongTests.AreOn ? 200 : 20).Select(number => $"{number}")];

    private readonly List<LobbyServer> _servers = [];

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task Rooms_have_one_order_through_races_a_pause_and_a_kill(int serverCount)
    {
        using var program = new CompiledProgram(LobbyProgram.Current, CompilerInputs.WebUsings);
        while (_servers.Count < serverCount)
            _servers.Add(DisposeAfterTest(await LobbyServer.StartAsync(program, _servers)));

        foreach (var room in Rooms)
            await RaceAsync(room);
        await AssertEachCallbackRanOnceAsync();

        var victim = _servers[^1];
        await AddSongsThroughAsync("paused", () => PauseAsync(victim));
        await victim.CallAsync("HangInCallbacks");
        await Task.WhenAll(Rooms.Select(room => victim.CallAsync("SetDeadline", $"late {room}")));
        await LobbyServer.UntilAsync(async () => await CountLateAsync(_servers) == Rooms.Length, "the callbacks to begin");
        var sinceKill = new Stopwatch();
        await AddSongsThroughAsync("killed", async () =>
        {
            _servers.Remove(victim);
            sinceKill.Start();
            await victim.Process.KillAsync();
        });

        await LobbyServer.UntilAsync(async () => await CountLateAsync(_servers) == Rooms.Length, "the survivors to repeat the callbacks");
        Figures.Print(
            output,
            $"{serverCount} servers: the callbacks of a killed server ran again after {sinceKill.Elapsed.TotalSeconds:0.0} s"
        );

        static async Task<int> CountLateAsync(List<LobbyServer> servers) =>
            (await CallsOfAsync(servers)).Where(call => call.StartsWith("due late", StringComparison.Ordinal)).Distinct().Count();
    }

    private static async Task<string[]> CallsOfAsync(List<LobbyServer> servers) =>
        [.. (await Task.WhenAll(servers.Select(server => server.CallAsync<string[]>("GetCalls")))).SelectMany(calls => calls)];

    private async Task RaceAsync(string room)
    {
        var created = await Task.WhenAll(_servers.Select((server, index) => server.CallAsync<bool>("Create", room, $"host {index}")));
        Assert.Single(created, isCreated => isCreated);

        await Task.WhenAll(Enumerable.Range(0, 6).Select(song => _servers[song % _servers.Count].CallAsync("Add", room, $"{song}")));
        foreach (var server in _servers)
            Assert.Equal("012345", string.Concat((await server.CallAsync<string[]>("GetSongs", room)).Order()));

        var errors = await Task.WhenAll(_servers.Select(server => Record.ExceptionAsync(() => server.CallAsync("Enter", room))));
        var players = _servers.Where((_, index) => errors[index] is null).ToList();
        Assert.Equal(2, players.Count);

        var started = await Task.WhenAll(players.Select(player => player.CallAsync<bool>("GetReady", room)));
        Assert.Single(started, hasStarted => hasStarted);

        await players[0].CallAsync("SetDeadline", room);
        await Task.WhenAll(players.Select(player => player.CallAsync("Leave", room)));
    }

    private async Task AssertEachCallbackRanOnceAsync()
    {
        var expected = Rooms.SelectMany(room => new[] { $"due {room}", $"empty {room}" }).Order().ToList();
        await LobbyServer.UntilAsync(async () => (await CallsOfAsync(_servers)).Length >= expected.Count, "the callbacks");
        Assert.Equal(expected, (await CallsOfAsync(_servers)).Order());
    }

    private async Task PauseAsync(LobbyServer victim)
    {
        victim.Process.Pause();
        List<TimeSpan> waits = [];
        while (waits.Count < 20)
        {
            var began = Stopwatch.GetTimestamp();
            await _servers[0].CallAsync("Add", "timed", "song");
            waits.Add(Stopwatch.GetElapsedTime(began));
        }

        victim.Process.Resume();
        Figures.Print(
            output,
            $"{_servers.Count} servers: a pause delayed an update by {waits[0].TotalSeconds:0.00} s, and later ones by at most {waits[1..].Max().TotalSeconds:0.00} s"
        );

        // Failure detection would take longer.
        Assert.InRange(waits.Max(), TimeSpan.Zero, TimeSpan.FromSeconds(5));
    }

    /// <summary>Each server adds songs to each room before, during and after the fault. Every acknowledged one must stay, once.</summary>
    private async Task AddSongsThroughAsync(string name, Func<Task> fault)
    {
        ConcurrentBag<(string Room, string Song)> acknowledged = [];
        var hasEnded = false;
        var adding = Task.WhenAll(
            _servers.SelectMany((server, index) => Rooms.Chunk(20).Select(rooms => AddAsync(server, index, rooms))).ToList()
        );
        await LobbyServer.UntilAsync(() => Task.FromResult(acknowledged.Count >= Rooms.Length), "the first songs");
        await fault();
        Volatile.Write(ref hasEnded, true);
        await adding;

        foreach (var room in acknowledged.GroupBy(each => each.Room, each => each.Song))
        {
            // An update reads the room in its order, while a server that has just resumed may still have an older copy.
            await _servers[^1].CallAsync("Add", room.Key, "last");
            var songs = await _servers[^1].CallAsync<string[]>("GetSongs", room.Key);
            Assert.Empty(room.Except(songs));
            Assert.Distinct(songs);
        }

        Figures.Print(output, $"{name} server: all {acknowledged.Count} acknowledged updates of {Rooms.Length} rooms stayed");

        async Task AddAsync(LobbyServer server, int index, string[] rooms)
        {
            // Each room gets one more song after the fault.
            for (var (number, left) = (0, rooms.Length); left > 0; number++)
            {
                var (room, song) = ($"{name} {rooms[number % rooms.Length]}", $"{index}.{number}");
                if (await Record.ExceptionAsync(() => server.CallAsync("Add", room, song)) is { } error)
                {
                    Assert.False(_servers.Contains(server), $"{error}");
                    return;
                }

                acknowledged.Add((room, song));
                left -= Volatile.Read(ref hasEnded) ? 1 : 0;
            }
        }
    }
}
