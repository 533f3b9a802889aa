using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>A rollback with enough clients for many slices, which <see cref="UpgradeTests"/> does not have.</summary>
public sealed class MixedReleaseDrainTests
{
    // The balancer gives half of them to each Host.
    private const int Users = 600;
    private const string Room = "room:1";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task No_user_leaves_while_a_Host_drains_to_the_previous_release()
    {
        using var release = HostFolder.OfRelease(Releases.Previous);
        await using var cluster = await HostCluster.StartAsync(1, release);
        var (older, current) = (cluster.Hosts[0], cluster.Add());
        await cluster.ReadyAsync();
        await using var balancer = new Balancer(older.Url, current.Url);
        await using var observer = DotnetCrowd.ConnectTo(older.Url);
        var (watched, changes) = (new PresenceRoom(observer, Room), new ConcurrentQueue<RoomChange>());
        watched.Changed += batch => batch.ToList().ForEach(changes.Enqueue);
        await watched.WatchAsync().InTime();

        // A client with the application's connection cannot move, so the Host closes it.
        var clients = Enumerable
            .Range(0, Users)
            .Select(n => n % 3 == 0 ? DotnetCrowd.ConnectTo(balancer.Url) : Start(balancer.Url))
            .ToList();
        try
        {
            var rooms = clients.ConvertAll(client => new PresenceRoom(client, Room));
            await Task.WhenAll(rooms.Select((room, n) => room.TrackAsync($"user {n}", new { n }))).WaitAsync(WaitTimeout);
            await HostCluster.WaitForCountAsync(cluster.Hosts, Room, Users, WaitTimeout);

            current.Terminate();
            await Eventually.HoldsAsync("the Host to exit", WaitTimeout, () => Task.FromResult(current.HasExited ? null : current.Log));
            await current.AssertCleanExitAsync();

            Assert.Contains("Drained ", current.Log, StringComparison.Ordinal);
            await Task.WhenAll(rooms.Select(room => room.UpdateAsync(new { hasArrived = true }))).WaitAsync(WaitTimeout);
            await HostCluster.WaitForCountAsync([older], Room, Users, WaitTimeout);
            await older.PutAsync(Room, "last");
            await Expect.UntilAsync(() => changes.Any(change => change.Who.Key == "last"), "the observer to receive all changes");
            Assert.DoesNotContain(changes, change => change is { Kind: RoomChangeKind.Left, IsOfKey: true });
        }
        finally
        {
            await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        }
    }

    private static PresenceHubClient Start(Uri url)
    {
        var client = new PresenceHubClient($"{url}hubs/presence");
        client.Start();
        return client;
    }
}
