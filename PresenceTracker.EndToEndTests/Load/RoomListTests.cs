using PresenceTracker.EndToEndTests.Support.Lobbies;

namespace PresenceTracker.EndToEndTests.Load;

public sealed class RoomListTests : WebServerTest
{
    private const int RoomCount = 10_000;
    private const int WatcherCount = 1_000;

    [Fact]
    public async Task A_small_heap_serves_1000_clients_that_watch_10000_rooms_at_once()
    {
        using var program = new CompiledProgram(LobbyProgram.ForAnyRelease, CompilerInputs.WebUsings);
        var server = DisposeAfterTest(await LobbyServer.StartAsync(program, [], $"--HeapBytes={384 << 20}"));
        await Parallel.ForAsync(0, RoomCount, async (room, _) => await server.CallAsync("Add", $"a room with the number {room}", "song"));
        var watchers = Enumerable.Range(0, WatcherCount).Select(_ => DisposeAfterTest(server.NewClient())).ToList();
        await Parallel.ForEachAsync(watchers, async (watcher, token) => await watcher.StartAsync(token));
        var (firstLists, secondLists) = (0, 0);
        foreach (var watcher in watchers)
        {
            watcher.On<JsonElement>("Games", games =>
            {
                Interlocked.Add(ref firstLists, games.GetArrayLength() == RoomCount ? 1 : 0);
                Interlocked.Add(ref secondLists, games.GetArrayLength() == RoomCount + 1 ? 1 : 0);
            });
        }

        await Task.WhenAll(watchers.Select(watcher => watcher.InvokeAsync("Watch")));
        await server.CallAsync("Add", "another room", "song");

        using var polling = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (Volatile.Read(ref secondLists) < WatcherCount && !server.Process.HasExited)
            await polling.WaitForNextTickAsync(deadline.Token);
        Assert.Equal((WatcherCount, WatcherCount), (firstLists, secondLists));
    }
}
