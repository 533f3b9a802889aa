using System.Threading.Channels;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Blazor;

/// <summary>Who is listed while a circuit is connected, lost, back and closed.</summary>
public sealed class CircuitPresenceTests : EdgeTest
{
    // No test waits for so long: who leaves meanwhile has left at once.
    private static readonly TimeSpan LongGrace = TimeSpan.FromHours(1);

    private PresenceNode _node = null!;
    private ServiceProvider _application = null!;

    [Fact]
    public async Task Who_is_lost_leaves_after_the_grace_and_is_listed_again_when_it_is_back()
    {
        Start(leaveGrace: TimeSpan.Zero);
        await using var room = await _node.Tracker.SubscribeAsync(Room);
        await using var page = new BlazorPage(_application);

        await page.Presence.JoinAsync(Room, "ann", new { status = "here" });
        Assert.Empty(_node.Tracker.List(Room));

        await page.ConnectAsync();
        Assert.Equal(PresenceEventKind.Joined, (await room.NextEventAsync()).Kind);
        await page.LoseAsync();
        Assert.Equal(PresenceEventKind.Left, (await room.NextEventAsync()).Kind);
        await page.ConnectAsync();
        var back = await room.NextEventAsync();

        Assert.Equal(
            (PresenceEventKind.Joined, "ann", """{"status":"here"}"""),
            (back.Kind, back.Presence.Key, back.Presence.Meta.ToString())
        );
    }

    [Fact]
    public async Task Who_is_put_out_is_told_why_and_comes_back_only_by_asking_for_it()
    {
        Start(LongGrace);
        await using var page = new BlazorPage(_application, "ann");
        var removals = Channel.CreateUnbounded<(string Topic, string Reason)>();
        page.Presence.Removed += (topic, reason) => removals.Writer.TryWrite((topic, reason));
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        var moderator = _application.GetRequiredService<HubPresence>();

        await moderator.DisconnectAsync("ann", "please read the rules");
        Assert.Equal((Room, "please read the rules"), await removals.Reader.ReadAsync().AsTask().InTime());

        // Nor when its connection has broken and is back.
        await page.LoseAsync();
        await page.ConnectAsync();
        await page.Presence.JoinAsync("room:2");
        Assert.Equal(["room:2"], _node.Tracker.TopicsOf("ann"));
        await page.Presence.JoinAsync(Room);
        Assert.Equal([Room, "room:2"], _node.Tracker.TopicsOf("ann").Order());

        await moderator.BanAsync("ann", TimeSpan.FromMinutes(5), "spam", Room);
        Assert.Equal((Room, "spam"), await removals.Reader.ReadAsync().AsTask().InTime());
        await page.Presence.JoinAsync(Room);
        Assert.Matches("^banned until .*: spam$", (await removals.Reader.ReadAsync().AsTask().InTime()).Reason);
        Assert.Equal(["room:2"], _node.Tracker.TopicsOf("ann"));
    }

    /// <summary>With the same id, a late <see cref="Tracker.ConnectionRemoved"/> of that kick would remove the page again.</summary>
    [Fact]
    public async Task A_page_that_rejoins_after_a_kick_has_a_new_connection_id()
    {
        Start(LongGrace);
        await using var page = new BlazorPage(_application, "ann");
        var removed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        page.Presence.Removed += (_, _) => removed.TrySetResult();
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        var kicked = Assert.Single(_node.Tracker.List(Room));
        await _node.Tracker.DisconnectAsync("ann", "spam");
        await removed.Task.InTime();

        await page.Presence.JoinAsync(Room);

        Assert.NotEqual(kicked.Owner, Assert.Single(_node.Tracker.List(Room)).Owner);
    }

    [Fact]
    public async Task Who_is_banned_is_not_listed_by_another_click()
    {
        Start(leaveGrace: TimeSpan.Zero);
        await using var page = new BlazorPage(_application, "ann");
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        var ban = new PresenceBan(DateTimeOffset.UtcNow.AddMinutes(5), "spam", Room);
        await _node.Tracker.TrackAsync(Tracker.BansTopic, PresenceBan.KeyPrefix + "ann", Owner.Lease(TimeSpan.FromMinutes(5), "ban"), ban);
        await _node.Tracker.UntrackKeyAsync(Room, "ann");

        await page.Presence.JoinAsync(Room, "ann", new { status = "busy" });
        await page.Presence.JoinAsync("room:2");

        Assert.Equal(["room:2"], _node.Tracker.TopicsOf("ann"));
    }

    [Fact]
    public async Task Who_is_back_within_the_grace_has_not_left_and_who_closes_the_page_leaves_at_once()
    {
        Start(LongGrace);
        await using var room = await _node.Tracker.SubscribeAsync(Room);
        await using var page = new BlazorPage(_application, "ann");
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        for (var i = 0; i < 20; i++)
        {
            // Without a pause: the word that the connection is lost is still under way when it is back.
            await page.LoseAsync();
            await page.ConnectAsync();
        }

        // In its turn, after all that.
        await page.Presence.JoinAsync(Room, "ann", new { status = "back" });
        await page.CloseAsync();

        var (keysLeft, last) = await UntilEmptyAsync(room);
        Assert.Equal(["ann"], keysLeft);
        Assert.Equal("""{"status":"back"}""", last.Meta.ToString());
    }

    [Fact]
    public async Task Who_reloads_the_page_does_not_leave()
    {
        Start(LongGrace);
        await using var room = await _node.Tracker.SubscribeAsync(Room);
        await using var before = new BlazorPage(_application, "ann");
        await before.ConnectAsync();
        await before.Presence.JoinAsync(Room);

        // As browsers do it: they ask for the page, and close the old one when the answer begins.
        await using var rendered = new BlazorPage(_application, "ann");
        await rendered.RenderAsync(new() { ["Topic"] = Room });
        await before.CloseAsync();

        // In its turn, after the end.
        await before.Presence.LeaveAsync(Room);
        Assert.Equal(["ann"], _node.Tracker.List(Room).Keys);
        await using var after = new BlazorPage(_application, "ann");
        await after.ConnectAsync();
        await after.Presence.JoinAsync(Room, key: null, new { page = 2 });
        TopicDiff diff;
        do
        {
            diff = await room.NextAsync();
            Assert.Empty(diff.KeysLeft);
        } while (diff.After.All(presence => presence.Meta.ToString() != """{"page":2}"""));

        // A tab that is closed is another matter: no page follows it.
        await after.CloseAsync();
        await after.Presence.LeaveAsync(Room);
        Assert.DoesNotContain(_node.Tracker.List(Room), presence => presence.Meta.ToString() == """{"page":2}""");
    }

    [Fact]
    public async Task The_parts_of_a_page_are_one_presence_until_the_last_of_them_ends()
    {
        Start(LongGrace);
        await using var page = new BlazorPage(_application);
        await page.ConnectAsync();
        object list = new(),
            badge = new();

        await page.Presence.AddHolderAsync(list, Room, "ann", Meta.Empty);
        await page.Presence.AddHolderAsync(badge, Room, "ann", Meta.Empty);
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(() => page.Presence.JoinAsync(Room, "bob"));
        Assert.Contains("as ann", refused.Message, StringComparison.Ordinal);
        await page.Presence.RemoveHolderAsync(list, Room);
        await page.Presence.LeaveAsync(Room);
        Assert.Equal(["ann"], _node.Tracker.List(Room).Select(presence => presence.Key));

        // Alone, it may go under another name.
        await page.Presence.AddHolderAsync(badge, Room, "bob", Meta.Empty);
        Assert.Equal(["bob"], _node.Tracker.List(Room).Select(presence => presence.Key));
        await page.Presence.RemoveHolderAsync(badge, Room);
        Assert.Empty(_node.Tracker.List(Room));
    }

    [Fact]
    public async Task Without_a_key_users_are_listed_by_their_id_and_visitors_as_guests()
    {
        Start(LongGrace);
        await using var user = new BlazorPage(_application, "ann");
        await using var visitor = new BlazorPage(_application);
        await using var other = new BlazorPage(_application);

        Assert.Equal("ann", await user.Presence.GetKeyAsync());
        Assert.Matches("^guest-[0-9a-f]{10}$", await visitor.Presence.GetKeyAsync());
        Assert.NotEqual(await other.Presence.GetKeyAsync(), await visitor.Presence.GetKeyAsync());

        // As a page passes on a name that its address does not have.
        await user.ConnectAsync();
        await user.Presence.JoinAsync(Room, key: "");
        Assert.Equal(["ann"], _node.Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task What_is_refused_changes_nothing_and_a_node_that_stops_ends_no_page()
    {
        Start(LongGrace);
        await using var page = new BlazorPage(_application);
        await page.ConnectAsync();

        await Assert.ThrowsAsync<LimitExceededException>(() => page.Presence.JoinAsync(Room, new string('k', 257)));
        await Assert.ThrowsAsync<LimitExceededException>(() => page.Presence.JoinAsync(new string('t', 513), "ann"));
        Assert.Empty(_node.Tracker.Topics());

        await page.Presence.JoinAsync(Room, "ann");
        await _node.Tracker.LeaveAsync();
        await page.Presence.JoinAsync("room:2", "ann");
        await page.Presence.LeaveAsync(Room);
    }

    [Fact]
    public async Task A_page_that_is_rendered_once_lists_who_is_there_as_text_and_joins_nobody()
    {
        Start(LongGrace);
        await using var page = new BlazorPage(_application, "ann");
        await _node.Tracker.TrackAsync(Room, "<b>bob</b>", Owner.Connection("1"));
        await _node.Tracker.TrackAsync(Room, "Al", Owner.Connection("1"));

        Assert.Equal(
            """<ul class="presence-list"><li>&lt;b&gt;bob&lt;/b&gt;</li><li>Al</li></ul>""",
            await page.RenderAsync(new() { ["Topic"] = Room })
        );
        Assert.Equal(2, _node.Tracker.Count(Room).Metas);
        await _node.Tracker.TrackManyAsync([
            .. Enumerable.Range(0, 150).Select(i => new TrackRequest(Room, $"u{i}", Owner.Connection("1"), Meta.Empty)),
        ]);
        Assert.EndsWith("<li>and 52 more</li></ul>", await page.RenderAsync(new() { ["Topic"] = Room }), StringComparison.Ordinal);

        var unnamed = await Assert.ThrowsAsync<InvalidOperationException>(() => page.RenderAsync([]));
        Assert.Contains("<PresenceList Topic=", unnamed.Message, StringComparison.Ordinal);
    }

    private void Start(TimeSpan leaveGrace)
    {
        _node = Ending(
            PresenceNode.Start(
                new PresenceTrackerOptions
                {
                    NodePort = 0,
                    LeaveGrace = leaveGrace,
                    Hocon = "akka.loglevel = OFF",
                }
            )
        );
        _application = Ending(BlazorPage.Application(_node));
    }

    /// <returns>Which keys have left until nobody was there any more, and the last presence.</returns>
    private static async Task<(List<string> KeysLeft, Presence Last)> UntilEmptyAsync(Subscription room)
    {
        var keysLeft = new List<string>();
        while (true)
        {
            var diff = await room.NextAsync();
            keysLeft.AddRange(diff.KeysLeft);
            if (diff.After.KeyCount == 0)
            {
                return (keysLeft, diff.Before.Last());
            }
        }
    }
}
