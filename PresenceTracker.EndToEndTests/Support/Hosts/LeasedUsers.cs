namespace PresenceTracker.EndToEndTests.Support.Hosts;

/// <summary>The users of a backend that tracks them once over HTTP, and never renews their leases.</summary>
internal static class LeasedUsers
{
    private const string Room = "leases";
    private const int Count = 300;

    /// <summary>Tracks the users on all Hosts, and restarts each Host in turn while the others' event streams are watched.</summary>
    public static async Task AssertStayListedDuringRestartsAsync(HostCluster cluster)
    {
        var hosts = cluster.Hosts;
        for (var user = 0; user < Count; user++)
            await hosts[user % hosts.Count].PutAsync(Room, $"user{user}", "10m");
        await HostCluster.WaitForCountAsync(hosts, Room, Count, TimeSpan.FromSeconds(30));

        for (var index = 0; index < hosts.Count; index++)
        {
            var marker = $"marker{index}";
            await using var first = await KeyWitness.OpenAsync(hosts[(index + 1) % hosts.Count], Room, [], marker);
            await using var second = await KeyWitness.OpenAsync(hosts[(index + 2) % hosts.Count], Room, [], marker);

            await cluster.ReplaceAsync(hosts[index]);

            await hosts[index].PutAsync(Room, marker, "10m");
            Assert.Empty((await first.SeenAsync(marker)).Left);
            Assert.Empty((await second.SeenAsync(marker)).Left);
            await HostCluster.WaitForCountAsync(hosts, Room, Count + index + 1, TimeSpan.FromSeconds(30));
        }

        Assert.All(cluster.Logs, log => Assert.DoesNotMatch("fail:|Failed to hand over", log));
    }
}
