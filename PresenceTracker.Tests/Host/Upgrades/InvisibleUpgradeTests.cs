using System.Net.Http.Json;

namespace PresenceTracker.Tests.Host.Upgrades;

/// <summary>Invisible presences in a cluster with a Host of release 0.3.0, which does not know the feature.</summary>
[Collection(TimeoutCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class InvisibleUpgradeTests
{
    private const string Room = "room:1";

    [Fact]
    public async Task An_older_Host_that_joins_later_never_learns_of_invisible_presences()
    {
        using var release = HostFolder.OfRelease("0.3.0");
        await using var cluster = await HostCluster.StartAsync(1);
        var current = cluster.Hosts[0];
        await PutInvisibleAsync(current, Room, "ann");
        await PutInvisibleAsync(current, "room:secret", "ann");
        await current.PutAsync(Room, "bob", "10m");

        var older = cluster.Add(release.Program);
        await cluster.ReadyAsync();
        await older.PutAsync(Room, "cat", "10m");
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, "bob", "cat");

        // The older Host holds cat's lease but cannot make a presence invisible, so the lease must move to the current Host.
        await current.DeleteAsync(Room, "ann");
        await PutInvisibleAsync(current, Room, "bob");
        await PutInvisibleAsync(current, Room, "cat");
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room);

        Assert.Equal("""{"topics":[]}""", await older.Http.GetStringAsync("/api/topics"));
        var unknownUser = await older.Http.GetStringAsync("/api/keys/zoe");
        Assert.Equal(unknownUser.Replace("zoe", "ann"), await older.Http.GetStringAsync("/api/keys/ann"));
        await current.DeleteAsync(Room, "cat");
        await current.PutAsync(Room, "bob", "10m");
        await HostCluster.WaitForKeysAsync(cluster.Hosts, Room, "bob");
    }

    private static async Task PutInvisibleAsync(HostProcess host, string topic, string key)
    {
        using var response = await host.Http.PutAsJsonAsync(WebServer.PathOf(topic, key, "?lease=10m&invisible=true"), new { });
        response.EnsureSuccessStatusCode();
    }
}
