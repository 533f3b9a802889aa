namespace PresenceTracker.Tests.Library.Api;

/// <summary>Invisible presences that server code tracks, in a cluster of two nodes.</summary>
public sealed class InvisibleTests() : SeveralNodesTest(count: 2, "akka.loglevel = WARNING")
{
    private static readonly Owner Connection = Owner.Connection("c1");
    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    [Fact]
    public async Task An_invisible_presence_with_names_of_maximum_length_appears_only_in_explicit_reads()
    {
        var (topic, key) = (new string('t', WireLimits.TopicBytesMax), new string('k', WireLimits.KeyBytesMax));
        await using var room = await B.SubscribeAsync(topic);
        await using var friends = await B.SubscribeKeysAsync([key, "bob"]);
        await using var events = await B.SubscribeEventsAsync();

        await A.TrackInvisibleAsync(topic, key, Connection, new { step = 1 });
        await A.TrackOrUpdateAsync(topic, key, Connection, new { step = 2 });
        await A.UpdateAsync(topic, key, Connection, _ => Metas.From(new { step = 3 }));
        await Expect.UntilAsync(() => B.GetInvisibleByKey(key) is [var only] && $"{only.Meta}" == """{"step":3}""", "the last update");

        foreach (var tracker in new[] { A, B })
        {
            Assert.True(Assert.Single(tracker.ListInvisible(topic)).IsInvisible);
            Assert.Equal(topic, Assert.Single(tracker.InvisibleTopics()).Topic);
            Assert.Equal(new TopicCount(0, 0), tracker.Count(topic));
            Assert.Empty(tracker.Topics());
            Assert.Empty(tracker.GetByKey(key));
            Assert.Empty(tracker.GetByOwner(Connection.Id));
            Assert.False(tracker.IsOnline(key));
        }

        Assert.Equal(TrackStatus.Untracked, (await A.UntrackAsync(topic, key, Connection)).Status);
        await A.TrackAsync(topic, "bob", Connection);
        Assert.Equal("bob", (await room.NextEventAsync()).Presence.Key);
        Assert.Equal("bob", Assert.Single((await friends.NextAsync()).CameOnline));
        Assert.Equal("bob", (await events.Events().FirstAsync().AsTask().InTime()).Change.Presence.Key);
        Assert.Null(B.LastSeen(key));
    }

    [Fact]
    public async Task Changing_visibility_is_an_ordinary_leave_or_join_and_last_seen_stays_at_the_leave()
    {
        await using var room = await B.SubscribeAsync(Room);
        Assert.Equal(TrackStatus.NotTracked, (await A.SetInvisibleAsync(Room, "ann", Connection, false)).Status);
        await A.TrackInvisibleAsync(Room, "ann", Connection, new { away = true }, leaveGrace: TimeSpan.Zero);
        Assert.Equal(TrackStatus.Unchanged, (await A.SetInvisibleAsync(Room, "ann", Connection, true)).Status);

        Assert.Equal(TrackStatus.Updated, (await A.SetInvisibleAsync(Room, "ann", Connection, false)).Status);
        Assert.Equal(PresenceEventKind.Joined, (await room.NextEventAsync()).Kind);
        await A.TrackInvisibleAsync(Room, "ann", Connection, new { secret = 1 });
        var left = await room.NextEventAsync();
        Assert.Equal((LeaveReason.Untracked, """{"away":true}"""), (left.Reason, $"{left.Presence.Meta}"));

        var vanishedAt = Assert.NotNull(A.LastSeen("ann"));
        await A.ConnectionLostAsync("c1");
        Assert.Empty(A.ListInvisible(Room));
        Assert.Equal(vanishedAt, A.LastSeen("ann"));

        await A.TrackInvisibleAsync("room:2", "ann", Owner.Connection("c2"));
        await Expect.UntilAsync(() => B.ListInvisible("room:2").Contains("ann"), "the presence");
        var beforeShutdown = DateTimeOffset.UtcNow;
        await A.LeaveAsync();
        await Expect.UntilAsync(() => B.InvisibleTopics().Count == 0, "the node's presences to end");
        Assert.InRange(Assert.NotNull(B.LastSeen("ann")), vanishedAt, beforeShutdown);
    }

    [Fact]
    public async Task A_lease_changes_its_visibility_through_any_node_and_a_renewal_keeps_it()
    {
        await A.TrackAsync(Room, "ann", Lease);
        await Expect.UntilAsync(() => B.IsOnline("ann"), "the lease");

        Assert.Equal(TrackStatus.Updated, (await B.SetInvisibleAsync(Room, "ann", Lease, true)).Status);
        Assert.Equal(TrackStatus.AlreadyTracked, (await B.TrackAsync(Room, "ann", Lease)).Status);
        Assert.Equal(TrackStatus.Updated, (await B.UpdateAsync(Room, "ann", Lease, new { away = true })).Status);
        Assert.Equal(A.Self, Assert.Single(A.ListInvisible(Room)).Node);
        Assert.False(A.IsOnline("ann"));

        Assert.Equal(TrackStatus.Updated, (await B.SetInvisibleAsync(Room, "ann", Lease, false)).Status);
        Assert.Equal("""{"away":true}""", $"{Assert.Single(A.List(Room)).Meta}");
    }

    [Fact]
    public async Task Every_moderation_call_on_another_node_ends_an_invisible_presence()
    {
        Func<Task<HoldersResult>>[] calls =
        [
            () => B.UntrackKeyAsync(Room, "ann"),
            () => B.UntrackKeyEverywhereAsync("ann"),
            () => B.UntrackOwnerAsync(Connection.Id),
            () => B.RemoveAsync(B.ListInvisible(Room)),
            () => B.DisconnectAsync("ann"),
            () => B.BanAsync("ann", TimeSpan.FromHours(1), topic: Room),
        ];
        foreach (var call in calls)
        {
            var tracked = await A.TrackInvisibleAsync(Room, "ann", Connection);
            await Expect.UntilAsync(() => B.GetInvisibleByKey("ann") is [var only] && only.Ref == tracked.Ref, "the presence");

            Assert.Equal(1, (await call()).Count);
            Assert.Empty(A.ListInvisible(Room));
        }
    }
}
