using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.EndToEndTests.Upgrades;

public sealed class OlderNodeSearchTests
{
    private const string ReleaseWithoutSearch = "0.5.0";

    [Fact]
    public async Task Both_clients_show_that_an_older_node_rejects_a_search_and_recover_without_it()
    {
        using var release = HostFolder.OfRelease(ReleaseWithoutSearch);
        await using var cluster = await HostCluster.StartAsync(1, release, "--hub-sort-by", "name");
        var host = cluster.Hosts[0];
        await host.PutAsync("room", "jane", "5m", """{"name":"Jane Doe"}""");
        await using var client = DotnetCrowd.ConnectTo(host.Url);

        using var page = client.WatchPage("room", new PresencePageQuery { Search = "doe" });

        await Expect.UntilAsync(() => page.Status == PresenceSubscriptionStatus.Failed, "the rejection");
        Assert.Matches("Invalid view query.*search", page.Error!.Message);
        Assert.Empty(page.Users);
        page.SetQuery(new() { Search = "", Prefix = "ja" });
        await Expect.UntilAsync(() => page is { Error: null, Users: [{ Key: "jane" }] }, "the page without a search");
        await JavaScriptClient.RunScenarioAsync(host.Hub, "rejectedSearch");
    }
}
