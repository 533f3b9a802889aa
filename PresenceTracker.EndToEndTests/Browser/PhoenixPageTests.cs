using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Unmodified phoenix.js in a real browser, against Host processes.</summary>
/// <remarks>
/// Events count metas. "bob joins: 1 and 1" means that bob had one meta and one more joined. "bob leaves: 0 without 1" means that none
/// remain after one left. "sync" is a call of <c>onSync</c>.
/// </remarks>
public sealed class PhoenixPageTests(Chromium chromium) : IClassFixture<Chromium>
{
    private const string Room = "room:phoenix.js";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    // Longer than a page reload or a node restart takes on a busy machine.
    private const string Settings = "presence.leave-grace = 30 s";

    [BrowserAndNpmFact]
    public async Task Pages_match_the_Hosts_at_each_step_and_get_the_same_callbacks_as_from_Phoenix()
    {
        using var folder = new TestFolder();
        await using var cluster = await HostCluster.StartAsync(2, "--config", folder.Write("node.conf", Settings));
        var ann = await PhoenixPage.OpenAsync(chromium, cluster.Hosts[0], Room, "ann");
        var bob = await PhoenixPage.OpenAsync(chromium, cluster.Hosts[1], Room, "bob");

        await ann.JoinAsync("online");
        await ExpectListAsync(cluster, ["ann online"], ann);
        await ExpectEventsAsync(ann, "ann joins: none and 1", "sync");
        await bob.JoinAsync("online");
        await ExpectListAsync(cluster, ["ann online", "bob online"], ann, bob);
        await ExpectEventsAsync(ann, "bob joins: none and 1", "sync");
        Assert.Equal(["ann joins: none and 1", "bob joins: none and 1", "sync"], (await bob.EventsAsync()).Order(StringComparer.Ordinal));

        await bob.UpdateAsync("busy");
        await ExpectListAsync(cluster, ["ann online", "bob busy"], ann, bob);
        await ExpectEventsAsync(ann, "bob joins: 1 and 1", "bob leaves: 1 without 1", "sync");
        await ExpectEventsAsync(bob, "bob joins: 1 and 1", "bob leaves: 1 without 1", "sync");

        await bob.UntrackAsync();
        await ExpectListAsync(cluster, ["ann online"], ann, bob);
        await ExpectEventsAsync(ann, "bob leaves: 0 without 1", "sync");
        await ExpectEventsAsync(bob, "bob leaves: 0 without 1", "sync");

        await bob.LeaveAsync();
        await bob.JoinAsync("again");
        await ExpectListAsync(cluster, ["ann online", "bob again"], ann, bob);
        await ExpectEventsAsync(ann, "bob joins: none and 1", "sync");
        await bob.LeaveAsync();
        await ExpectListAsync(cluster, ["ann online"], ann);
        await ExpectEventsAsync(ann, "bob leaves: 0 without 1", "sync");
        await bob.JoinAsync("back");
        await ExpectListAsync(cluster, ["ann online", "bob back"], ann, bob);
        await ExpectEventsAsync(ann, "bob joins: none and 1", "sync");

        await bob.ReloadAsync();
        await bob.JoinAsync("reloaded");
        await ExpectListAsync(cluster, ["ann online", "bob reloaded"], ann, bob);
        await ExpectInOneOrTwoDiffsAsync(ann, "bob joins: 1 and 1", "bob leaves: 1 without 1");

        var killed = cluster.Hosts[1];
        await killed.KillAsync();
        await cluster.RestartAsync(killed);
        await cluster.ReadyAsync();
        await ExpectListAsync(cluster, ["ann online", "bob reloaded"], ann, bob);
        await ExpectInOneOrTwoDiffsAsync(ann, "bob joins: 1 and 1", "bob leaves: 1 without 1");

        await ann.LeaveAsync();
        await ExpectListAsync(cluster, ["bob reloaded"], bob);
    }

    /// <summary>By default, phoenix.js reconnects only when its tab is visible.</summary>
    [BrowserAndNpmFact]
    public async Task A_background_tab_reconnects_after_a_Host_restart()
    {
        using var folder = new TestFolder();
        await using var cluster = await HostCluster.StartAsync(1, "--config", folder.Write("node.conf", Settings));
        var ann = await PhoenixPage.OpenAsync(chromium, cluster.Hosts[0], Room, "ann", initScript: PhoenixPage.Hidden);
        await ann.JoinAsync("online");

        await cluster.Hosts[0].KillAsync();
        await cluster.RestartAsync(cluster.Hosts[0]);
        await cluster.ReadyAsync();

        await ExpectListAsync(cluster, ["ann online"], ann);
    }

    /// <summary>Generated Phoenix applications enable this fallback.</summary>
    [BrowserAndNpmFact]
    public async Task A_client_that_cannot_open_a_WebSocket_falls_back_to_long_polling()
    {
        await using var cluster = await HostCluster.StartAsync(1);
        var node = cluster.Hosts[0];
        var ann = await PhoenixPage.OpenAsync(chromium, node, Room, "ann");
        await ann.JoinAsync("online");
        var bob = await PhoenixPage.OpenAsync(chromium, node, Room, "bob", initScript: PhoenixPage.NoWebSocket);
        var cem = await PhoenixPage.OpenAsync(chromium, node, Room, "cem", "phoenix-1.7", initScript: PhoenixPage.NoWebSocket);

        await Task.WhenAll(bob.JoinAsync("polling"), cem.JoinAsync("polling"));
        await ExpectListAsync(cluster, ["ann online", "bob polling", "cem polling"], ann, bob, cem);
        await bob.UpdateAsync("busy 😀");
        await ExpectListAsync(cluster, ["ann online", "bob busy 😀", "cem polling"], ann, bob, cem);
        await ann.UpdateAsync("away");
        await ExpectListAsync(cluster, ["ann away", "bob busy 😀", "cem polling"], ann, bob, cem);
        await cem.LeaveAsync();
        await ExpectListAsync(cluster, ["ann away", "bob busy 😀"], ann, bob);
    }

    private static Task ExpectListAsync(HostCluster cluster, string[] expected, params PhoenixPage[] pages) =>
        TopicLists.EqualAsync(cluster, Room, expected, pages.Select(page => (page.Key, new Func<Task<JsonObject>>(page.ListAsync))));

    /// <summary>Asserts that the page's callbacks receive exactly these events.</summary>
    private static async Task ExpectEventsAsync(PhoenixPage page, params string[] expected) =>
        Assert.Equal(expected, await CollectEventsAsync(page, string.Join(", ", expected), events => events.Count >= expected.Length));

    /// <summary>Like <see cref="ExpectEventsAsync"/>, but allows a sync between the two changes.</summary>
    private static async Task ExpectInOneOrTwoDiffsAsync(PhoenixPage page, string first, string second)
    {
        var events = await CollectEventsAsync(page, $"{first}, {second}", events => events.Contains(second));
        Assert.Equal([first, second, "sync"], events.Count == 4 && events[1] == "sync" ? [events[0], events[2], events[3]] : events);
    }

    private static async Task<List<string>> CollectEventsAsync(PhoenixPage page, string expected, Func<List<string>, bool> isEnough)
    {
        var events = new List<string>();
        await Eventually.HoldsAsync(expected, WaitTimeout, async () =>
        {
            events.AddRange(await page.EventsAsync());
            return isEnough(events) ? null : string.Join(", ", events);
        });
        return events;
    }
}
