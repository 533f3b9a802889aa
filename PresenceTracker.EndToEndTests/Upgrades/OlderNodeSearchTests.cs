using Microsoft.AspNetCore.Builder;
using PresenceTracker.EndToEndTests.Clients;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.EndToEndTests.Upgrades;

public sealed class OlderNodeSearchTests
{
    [Fact]
    public async Task Both_clients_show_that_an_older_node_rejects_a_search_and_recover_without_it()
    {
        await using var app = await HubApp.StartAsync(
            configure: options => options.SortBy = "name",
            map: routes => routes.MapHub<OlderHub>("/older")
        );
        var hub = new Uri(app.Url, "/older");
        await app.Tracker.TrackAsync("room", "jane", Owner.Connection("device"), Metas.From(new { name = "Jane Doe" }));
        await using var client = new PresenceHubClient(new HubConnectionBuilder().WithUrl(hub).Build());
        client.Start();

        using var page = client.WatchPage("room", new PresencePageQuery { Search = "doe" });

        await Expect.UntilAsync(() => page.Status == PresenceSubscriptionStatus.Failed, "the rejection");
        Assert.Matches("For search, the hub must", page.Error!.Message);
        Assert.Empty(page.Users);
        page.SetQuery(new() { Search = "", Prefix = "ja" });
        await Expect.UntilAsync(() => page is { Error: null, Users: [{ Key: "jane" }] }, "the page without a search");
        await JavaScriptClient.RunScenarioAsync(hub, "rejectedSearch");
    }

    /// <summary>A hub that was written for 0.5 rejects a search with the same code as a node of that release.</summary>
    private sealed class OlderHub(HubPresence presence) : PresenceHub(presence)
    {
        private readonly HubPresence _presence = presence;

        public override Task WatchPresenceView(string id, JsonElement query) =>
            _presence.WatchViewAsync(Context, id, query, allowExtendedQueries: true);
    }
}
