namespace PresenceTracker.EndToEndTests.Redis;

/// <summary>
/// Rapid joins and leaves in one room on two nodes. Watchers stay throughout, visitors stay for a few messages, and changers leave
/// immediately.
/// </summary>
internal static class RoomChurn
{
    private const string Room = "room:1";
    private const int Changers = 50;
    private const int Watchers = 10;
    private const int Visitors = 10;
    private const int MessagesPerVisit = 20;

    // Every third client uses the socket. The stride is odd, so that both nodes get socket clients.
    private const int SocketClientStride = 3;

    /// <summary>
    /// Fails on a duplicate event, a leave of an unknown presence, or a final client list that differs from the server's.
    /// </summary>
    /// <returns>A summary for the test output.</returns>
    public static async Task<string> RunAsync(HubApp first, HubApp second, TimeSpan time)
    {
        using var end = new CancellationTokenSource(time);
        HubApp[] apps = [first, second];
        var watchers = await ConnectAsync("watcher", Watchers, apps);
        await Task.WhenAll(watchers.Select(watcher => watcher.JoinAsync()));
        var changers = await ConnectAsync("user", Changers, apps);
        var visitors = await ConnectAsync("visitor", Visitors, apps);
        var joins = 0;
        await Task.WhenAll(
            Task.WhenAll(changers.Select(changer => JoinAndLeaveAsync(changer, messages: 0))),
            Task.WhenAll(visitors.Select(visitor => JoinAndLeaveAsync(visitor, MessagesPerVisit)))
        );

        // Let replication finish, so that the marker key "last" is the final change.
        await Expect.UntilAsync(
            () => apps.All(app => app.Tracker.List(Room).MetaCount == Watchers),
            "both nodes to list only the watchers",
            () => string.Join(", ", apps.Select(app => app.Tracker.List(Room).MetaCount))
        );
        await first.Tracker.TrackAsync(Room, "last", Owner.Lease(TimeSpan.FromHours(1)));
        await Expect.UntilAsync(() => second.Tracker.List(Room).Contains("last"), "both nodes to list the marker key");
        foreach (var (watcher, n) in watchers.Select((watcher, n) => (watcher, n)))
        {
            await watcher.EndsWithAsync("last", apps[n % apps.Length].Tracker.List(Room));
        }

        ListBuildingClient[] all = [.. watchers, .. changers, .. visitors];
        foreach (var client in all)
        {
            await client.DisposeAsync();
        }

        return $"{joins} joins and leaves of {Changers + Visitors} clients over two nodes in {time.TotalSeconds} s; "
            + $"{watchers.Sum(watcher => watcher.Messages)} messages to {Watchers} watchers, whose lists all match the server's";

        async Task JoinAndLeaveAsync(ListBuildingClient client, int messages)
        {
            while (!end.IsCancellationRequested)
            {
                await client.JoinAsync();
                var target = client.Messages + messages;
                await Expect.UntilAsync(
                    () => end.IsCancellationRequested || client.Messages >= target,
                    $"{messages} messages to a visitor"
                );
                await client.LeaveAsync();
                Interlocked.Increment(ref joins);
            }
        }
    }

    private static async Task<ListBuildingClient[]> ConnectAsync(string keyPrefix, int count, HubApp[] apps) =>
        await Task.WhenAll(
            Enumerable
                .Range(0, count)
                .Select(async n =>
                {
                    var (app, key) = (apps[n % apps.Length], $"{keyPrefix} {n}");
                    return new ListBuildingClient(
                        n % SocketClientStride == 0
                            ? new SocketRoomClient(await SocketClient.ConnectAsync(app.Url), Room, key)
                            : new HubRoomClient(await SignalRClient.ConnectAsync(app), Room, key),
                        key
                    );
                })
        );
}
