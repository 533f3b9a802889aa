using System.Threading.Channels;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Blazor;

/// <summary>Presence while a Blazor circuit connects, disconnects, reconnects and closes.</summary>
public sealed class CircuitPresenceTests : WebServerTest
{
    // Never expires during a test, so any observed leave has bypassed the grace period.
    private static readonly TimeSpan LongGrace = TimeSpan.FromHours(1);

    private PresenceNode _node = null!;
    private ServiceProvider _application = null!;

    [Fact]
    public async Task A_disconnected_page_leaves_after_the_grace_period_and_rejoins_on_reconnect()
    {
        Start(leaveGrace: TimeSpan.Zero);
        await using var room = await _node.Tracker.SubscribeAsync(Room);
        await using var page = new BlazorPage(_application);

        await page.Presence.JoinAsync(Room, "ann", new { status = "here" });
        Assert.Empty(_node.Tracker.List(Room));

        await page.ConnectAsync();
        Assert.Equal(PresenceEventKind.Joined, (await room.NextEventAsync()).Kind);
        await page.LoseConnectionAsync();
        Assert.Equal(PresenceEventKind.Left, (await room.NextEventAsync()).Kind);
        await page.ConnectAsync();
        var back = await room.NextEventAsync();

        Assert.Equal(
            (PresenceEventKind.Joined, "ann", """{"status":"here"}"""),
            (back.Kind, back.Presence.Key, back.Presence.Meta.ToString())
        );
    }

    [Fact]
    public async Task A_kicked_page_receives_the_reason_and_rejoins_only_on_request()
    {
        Start(LongGrace);
        await using var page = new BlazorPage(_application, "ann");
        var removals = Channel.CreateUnbounded<(string Topic, string Reason)>();
        page.Presence.Removed += (topic, reason) => removals.Writer.TryWrite((topic, reason));
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        var moderator = _application.GetRequiredService<Tracker>();

        await moderator.DisconnectAsync("ann", "please read the rules");
        Assert.Equal((Room, "please read the rules"), await removals.Reader.ReadAsync().AsTask().InTime());

        // A reconnect does not restore the kicked presence.
        await page.LoseConnectionAsync();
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
    public async Task A_banned_user_cannot_rejoin_by_changing_the_meta()
    {
        Start(leaveGrace: TimeSpan.Zero);
        await using var page = new BlazorPage(_application, "ann");
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        await _node.Tracker.BanAsync("ann", TimeSpan.FromMinutes(5), "spam", Room);

        await page.Presence.JoinAsync(Room, "ann", new { status = "busy" });
        await page.Presence.JoinAsync("room:2");

        Assert.Equal(["room:2"], _node.Tracker.TopicsOf("ann"));
    }

    [Fact]
    public async Task A_page_stays_listed_across_quick_reconnects_and_leaves_immediately_when_closed()
    {
        Start(LongGrace);
        await using var room = await _node.Tracker.SubscribeAsync(Room);
        await using var page = new BlazorPage(_application, "ann");
        await page.ConnectAsync();
        await page.Presence.JoinAsync(Room);
        for (var i = 0; i < 20; i++)
        {
            // Reconnect immediately, while the disconnect is still being processed.
            await page.LoseConnectionAsync();
            await page.ConnectAsync();
        }

        // Calls run in order, so this one waits for all the reconnects.
        await page.Presence.JoinAsync(Room, "ann", new { status = "back" });
        await page.CloseAsync();

        var (keysLeft, last) = await UntilEmptyAsync(room);
        Assert.Equal(["ann"], keysLeft);
        Assert.Equal("""{"status":"back"}""", last.Meta.ToString());
    }

    [Fact]
    public async Task A_page_reload_causes_no_leave()
    {
        Start(LongGrace);
        await using var room = await _node.Tracker.SubscribeAsync(Room);
        await using var before = new BlazorPage(_application, "ann");
        await before.ConnectAsync();
        await before.Presence.JoinAsync(Room);

        // On a reload, a browser requests the new page first and closes the old one when the response starts.
        await using var rendered = new BlazorPage(_application, "ann");
        await rendered.RenderAsync(new() { ["Topic"] = Room });
        await before.CloseAsync();

        // Calls run in order, so this one waits for the close.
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

        // No new page is prerendered when a tab closes, so the presence leaves immediately.
        await after.CloseAsync();
        await after.Presence.LeaveAsync(Room);
        Assert.DoesNotContain(_node.Tracker.List(Room), presence => presence.Meta.ToString() == """{"page":2}""");
    }

    [Fact]
    public async Task Components_of_a_page_share_one_presence_until_the_last_one_exits()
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

        // The only remaining component may change the key.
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

        // An empty key, for example from a missing URL parameter, also selects the default.
        await user.ConnectAsync();
        await user.Presence.JoinAsync(Room, key: "");
        Assert.Equal(["ann"], _node.Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task Invalid_joins_track_nothing_and_calls_on_a_stopped_node_do_not_throw()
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
    public async Task Static_rendering_lists_HTML_encoded_keys_without_joining()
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
        _node = DisposeAfterTest(
            PresenceNode.Start(
                new PresenceTrackerOptions
                {
                    NodePort = 0,
                    LeaveGrace = leaveGrace,
                    Hocon = "akka.loglevel = OFF",
                }
            )
        );
        _application = DisposeAfterTest(BlazorPage.Application(_node));
    }

    /// <summary>Reads diffs until the topic is empty.</summary>
    /// <returns>The keys that left, and the last presence.</returns>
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
