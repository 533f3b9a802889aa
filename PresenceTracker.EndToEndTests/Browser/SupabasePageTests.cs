namespace PresenceTracker.EndToEndTests.Browser;

/// <summary>Unmodified supabase-js in a real browser, with a Host's URL passed to <c>createClient</c>.</summary>
public sealed class SupabasePageTests(Chromium chromium) : IClassFixture<Chromium>
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    [BrowserAndNpmFact]
    public async Task Users_on_two_Hosts_share_presences_and_broadcasts_but_not_with_a_private_channel()
    {
        await using var cluster = await HostCluster.StartAsync(2, "--api-key", "any-key"); // The key opens private channels.
        var ann = await OpenAsync(cluster.Hosts[0], "lobby", "ann");
        var bob = await OpenAsync(cluster.Hosts[1], "lobby", "42");
        var eve = await OpenAsync(cluster.Hosts[1], "lobby", "eve", "&private=true");
        foreach (var page in (ThirdPartyClientPage[])[ann, bob, eve])
        {
            await page.InvokeAsync("subscribe");
            Assert.Equal("ok", (string?)await page.InvokeAsync("track", "online"));
        }

        await ExpectResultAsync(ann, "list", """{"42":["online"],"ann":["online"]}""");
        await ExpectResultAsync(bob, "list", """{"42":["online"],"ann":["online"]}""");
        await ExpectResultAsync(eve, "list", """{"eve":["online"]}""");

        Assert.Equal("ok", (string?)await ann.InvokeAsync("say", "hello 😀"));
        await ExpectResultAsync(bob, "heard", """["hello 😀"]""");
        Assert.Equal("ok", (string?)await bob.InvokeAsync("say", "hi"));
        await ExpectResultAsync(ann, "heard", """["hi"]""");
        await ExpectResultAsync(eve, "heard", "[]");
    }

    [BrowserAndNpmFact]
    public async Task A_background_tab_reconnects_after_a_Host_restart()
    {
        await using var cluster = await HostCluster.StartAsync(1);
        var ann = await OpenAsync(cluster.Hosts[0], "lobby", "ann", initScript: PhoenixPage.Hidden);
        await ann.InvokeAsync("subscribe");
        await ann.InvokeAsync("track", "online");
        await ExpectResultAsync(ann, "list", """{"ann":["online"]}""");

        // supabase-js reads the page's visibility only on this event.
        await ann.Page.EvaluateAsync("() => { dispatchEvent(new Event('visibilitychange')); }");
        await cluster.Hosts[0].KillAsync();
        await cluster.RestartAsync(cluster.Hosts[0]);
        await cluster.ReadyAsync();

        // With any server, the page itself must call track again after it has resubscribed.
        await ExpectResultAsync(ann, "list", "{}");
        Assert.Equal("ok", (string?)await ann.InvokeAsync("track", "back"));
        await ExpectResultAsync(ann, "list", """{"ann":["back"]}""");
    }

    private Task<ThirdPartyClientPage> OpenAsync(
        HostProcess host,
        string room,
        string key,
        string extraQuery = "",
        string? initScript = null
    ) =>
        ThirdPartyClientPage.OpenAsync(
            chromium,
            host,
            "supabase-page.js",
            Path.Combine("@supabase", "supabase-js", "dist", "umd", "supabase.js"),
            $"room={room}&key={key}{extraQuery}",
            initScript
        );

    private static Task ExpectResultAsync(ThirdPartyClientPage page, string command, string expected) =>
        Eventually.HoldsAsync(expected, WaitTimeout, async () =>
        {
            var seen = await page.InvokeAsync(command);
            return JsonNode.DeepEquals(seen, JsonNode.Parse(expected)) ? null : seen?.ToJsonString();
        });
}
