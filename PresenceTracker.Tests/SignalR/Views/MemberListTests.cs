using PresenceTracker.SignalR.Enrichment;

namespace PresenceTracker.Tests.SignalR.Views;

/// <summary>Anchors, the limit of groups, and previews. <see cref="RandomViewTests"/> checks the content of searches and groups.</summary>
public sealed class MemberListTests : ViewTest
{
    [Fact]
    public async Task An_anchored_page_keeps_its_rows_while_keys_above_it_join_and_while_its_anchor_moves_or_leaves()
    {
        Access.HiddenKeysByViewer["viewer"] = ["b"];
        var app = await StartAsync(options => options.SortBy = "name");
        await NameAsync("b", "c", "d", "e", "f", "g", "h");
        var client = await ConnectAsync(app);
        var page = await client.OpenAsync("view", Anchored("e"));
        await ShowsAsync("d e f of 6", offset: 1);

        await NameAsync("a1", "a2", "d2");
        await ShowsAsync("d2 e f of 9", offset: 4);
        await app.Tracker.TrackOrUpdateAsync(Room, "e", Device, new { name = "z" });
        await ShowsAsync("d d2 f of 9", offset: 3);
        await app.Tracker.UntrackKeyAsync(Room, "d2");
        await ShowsAsync("c d f of 8", offset: 2);

        foreach (var absent in (string[])["b", "offline"])
        {
            await client.OpenAsync("view", Anchored(absent));
            await ShowsAsync("g h e of 8", offset: 5);
        }

        static object Anchored(string anchor) =>
            new
            {
                topic = Room,
                offset = 5,
                limit = 3,
                anchor,
                anchorRow = 1,
            };

        Task NameAsync(params string[] names) =>
            Task.WhenAll(names.Select(name => app.Tracker.TrackAsync(Room, name, Device, new { name })));

        async Task ShowsAsync(string rows, int offset)
        {
            await page.UntilAsync(rows);
            Assert.Equal(offset, page.Offset);
        }
    }

    [Fact]
    public async Task A_page_counts_the_first_100_visible_groups_and_can_select_a_later_one()
    {
        Access.HiddenKeysByViewer["viewer"] = ["100"];
        var app = await StartAsync(options => options.GroupBy = "team");
        await Task.WhenAll(Enumerable.Range(100, 110).Select(team => app.Tracker.TrackAsync(Room, $"{team}", Device, new { team })));

        var page = await (await ConnectAsync(app)).OpenAsync(
            "view",
            new
            {
                topic = Room,
                limit = 5,
                group = "209",
            }
        );

        Assert.Equal("209 of 1" + string.Concat(Enumerable.Range(101, 100).Select(team => $" {team}:1")), page.Describe());
    }

    [Fact]
    public async Task A_waiting_enricher_delays_neither_other_previews_nor_a_revocation_and_its_result_is_discarded()
    {
        var enricher = new WaitingEnricher();
        var app = await StartAsync(
            options => options.EnricherTimeout = TimeSpan.FromMinutes(5),
            add: services => services.AddSingleton<IPresenceEnricher>(enricher)
        );
        var client = await ConnectAsync(app);
        var both = await client.OpenAsync("both", new { topics = new[] { Room, "z" }, preview = 2 });
        var other = await client.OpenAsync("other", new { topics = new[] { "z" }, preview = 2 });
        await TrackAsync(app, "secret");
        await enricher.Called.Task.InTime();

        Access.ForbiddenTopics = [Room];
        await app.Tracker.ReauthorizeAsync("viewer");
        await both.UntilAsync("z=0/0[]");
        await app.Tracker.TrackAsync("z", "ann", Device);
        await other.UntilAsync("z=1/1[ann]");
        enricher.MayReturn.SetResult();

        await both.UntilAsync("z=1/1[ann]");
        Assert.DoesNotContain("secret", string.Concat(both.Frames));
        Assert.Equal("ann.png", $"{both.Frames.Last()["set"]!["z"]!["users"]!["ann"]!["avatar"]}");
    }

    private sealed class WaitingEnricher : IPresenceEnricher
    {
        public TaskCompletionSource Called { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource MayReturn { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async ValueTask<IReadOnlyDictionary<string, Meta>> FetchAsync(
            string topic,
            IReadOnlyCollection<string> keys,
            CancellationToken cancellationToken
        )
        {
            if (topic == Room && Called.TrySetResult())
                await MayReturn.Task;
            return keys.ToDictionary(key => key, key => Metas.From(new { avatar = $"{key}.png" }));
        }
    }
}
