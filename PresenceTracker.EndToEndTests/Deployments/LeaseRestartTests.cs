namespace PresenceTracker.EndToEndTests.Deployments;

public sealed class LeaseRestartTests
{
    [Fact]
    public async Task Leases_stay_listed_during_a_rolling_restart()
    {
        await using var cluster = await HostCluster.StartAsync(3, "--lease-handover");

        await LeasedUsers.AssertStayListedDuringRestartsAsync(cluster);
    }
}
