using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.Library.Api;

[Collection(SingleNodeCollection.Name)]
public sealed class TrackTests(SingleNode node)
{
    private readonly Tracker _tracker = node.Tracker;
    private readonly string _topic = node.NewTopic();
    private readonly Owner _owner = Owner.Connection("c1");
    private readonly Owner _other = Owner.Connection("c2");

    [Fact]
    public async Task A_presence_is_listed_as_soon_as_its_track_call_completes()
    {
        var result = await _tracker.TrackAsync(_topic, "alice", _owner, new RoomMeta("online", 1));

        Assert.Equal(TrackStatus.Tracked, result.Status);
        var presence = Assert.Single(_tracker.List(_topic));
        Assert.Equal((_topic, "alice", "connection:c1", result.Ref), (presence.Topic, presence.Key, presence.Owner, presence.Ref));
        Assert.Equal(_tracker.Self, presence.Node);
        Assert.Equal(new RoomMeta("online", 1), presence.Meta.As<RoomMeta>());
        Assert.Same(presence, Assert.Single(_tracker.GetByKey(_topic, "alice")));
        Assert.Empty(_tracker.GetByKey(_topic, "bob"));
    }

    [Fact]
    public async Task Tracking_twice_is_reported_and_changes_nothing()
    {
        var first = await _tracker.TrackAsync(_topic, "alice", _owner, new { n = 1 });
        var before = _tracker.List(_topic);

        var second = await _tracker.TrackAsync(_topic, "alice", _owner, new { n = 2 });

        Assert.Equal(new TrackResult(TrackStatus.AlreadyTracked, first.Ref), second);
        Assert.Same(before, _tracker.List(_topic));
    }

    [Fact]
    public async Task Track_or_update_tracks_then_updates_and_is_silent_when_nothing_differs()
    {
        await using var subscription = await _tracker.SubscribeAsync(_topic);

        var first = await _tracker.TrackOrUpdateAsync(_topic, "alice", _owner, new { n = 1 });
        var second = await _tracker.TrackOrUpdateAsync(_topic, "alice", _owner, new { n = 2 });
        var third = await _tracker.TrackOrUpdateAsync(_topic, "alice", _owner, Metas.Parse("""{ "n": 2.0 }"""));
        await _tracker.UntrackAsync(_topic, "alice", _owner);

        Assert.Equal([TrackStatus.Tracked, TrackStatus.Updated, TrackStatus.Unchanged], [first.Status, second.Status, third.Status]);
        Assert.NotEqual(first.Ref, second.Ref);
        Assert.Equal(second.Ref, third.Ref);
        Assert.Equal(PresenceEventKind.Joined, (await subscription.NextEventAsync()).Kind);
        var update = await subscription.NextEventAsync();
        Assert.Equal((PresenceEventKind.Updated, first.Ref, second.Ref), (update.Kind, update.Previous!.Ref, update.Presence.Ref));
        var leave = await subscription.NextEventAsync();
        Assert.Equal((PresenceEventKind.Left, LeaveReason.Untracked), (leave.Kind, leave.Reason));
    }

    [Fact]
    public async Task An_update_is_a_single_event_and_keeps_the_key_present()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner, new { n = 1 });
        await using var subscription = await _tracker.SubscribeAsync(_topic);

        var result = await _tracker.UpdateAsync(_topic, "alice", _owner, new { n = 2 });

        Assert.Equal(TrackStatus.Updated, result.Status);
        Assert.Equal("""{"n":2}""", Assert.Single(_tracker.List(_topic)).Meta.ToString());
        var diff = await subscription.NextAsync();
        Assert.Equal(PresenceEventKind.Updated, Assert.Single(diff.Events).Kind);
        Assert.Empty(diff.KeysJoined);
        Assert.Empty(diff.KeysLeft);
    }

    [Fact]
    public async Task An_owner_cannot_update_or_untrack_a_presence_that_it_does_not_own()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner);

        Assert.Equal(TrackStatus.NotTracked, (await _tracker.UpdateAsync(_topic, "alice", _other, new { n = 1 })).Status);
        Assert.Equal(TrackStatus.NotTracked, (await _tracker.UpdateAsync(_topic, "alice", _other, meta => meta)).Status);
        Assert.Equal(TrackStatus.NotTracked, (await _tracker.UpdateAsync(_topic, "bob", _owner, new { n = 1 })).Status);
        Assert.Equal(TrackStatus.NotTracked, (await _tracker.UntrackAsync(_topic, "alice", _other)).Status);
        Assert.Equal("{}", Assert.Single(_tracker.List(_topic)).Meta.ToString());
    }

    [Fact]
    public async Task An_update_function_receives_the_current_meta()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner, new RoomMeta("online", 1));

        var result = await _tracker.UpdateAsync(_topic, "alice", _owner, (Meta meta) =>
            Metas.From(meta.As<RoomMeta>()! with { Status = "away" })
        );

        Assert.Equal(TrackStatus.Updated, result.Status);
        Assert.Equal(new RoomMeta("away", 1), Assert.Single(_tracker.List(_topic)).Meta.As<RoomMeta>());
    }

    [Fact]
    public async Task Concurrent_update_functions_lose_no_update()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner, new RoomMeta("online", 0));

        await Task.WhenAll(
                Enumerable
                    .Range(0, 100)
                    .Select(_ => Task.Run(() => _tracker.UpdateAsync(_topic, "alice", _owner, (Meta meta) =>
                            {
                                var room = meta.As<RoomMeta>()!;
                                return Metas.From(room with { Count = room.Count + 1 });
                            })))
            )
            .InTime();

        Assert.Equal(100, Assert.Single(_tracker.List(_topic)).Meta.As<RoomMeta>()!.Count);
    }

    [Fact]
    public async Task A_function_that_throws_changes_nothing()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner, new { n = 1 });

        await Assert.ThrowsAsync<TimeZoneNotFoundException>(() =>
            _tracker.UpdateAsync(_topic, "alice", _owner, (Meta _) => throw new TimeZoneNotFoundException())
        );

        Assert.Equal("""{"n":1}""", Assert.Single(_tracker.List(_topic)).Meta.ToString());
    }

    [Fact]
    public async Task Untracking_ends_one_presence_and_leaves_the_others()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner);
        await _tracker.TrackAsync(_topic, "alice", _other);

        var result = await _tracker.UntrackAsync(_topic, "alice", _owner);

        Assert.Equal(new TrackResult(TrackStatus.Untracked, null), result);
        Assert.Equal("connection:c2", Assert.Single(_tracker.List(_topic)).Owner);
        Assert.Equal(new TopicCount(1, 1), _tracker.Count(_topic));
    }

    [Fact]
    public async Task Untracking_an_owner_removes_only_its_presences()
    {
        var second = node.NewTopic();
        var owner = Owner.Connection("all of mine");
        await _tracker.TrackAsync(_topic, "alice", owner);
        await _tracker.TrackAsync(_topic, "bob", owner);
        await _tracker.TrackAsync(second, "alice", owner);
        await _tracker.TrackAsync(second, "alice", _other);

        Assert.Equal(3, await _tracker.UntrackAsync(owner));

        Assert.Empty(_tracker.List(_topic));
        Assert.Equal("connection:c2", Assert.Single(_tracker.List(second)).Owner);
        Assert.Equal(0, await _tracker.UntrackAsync(owner));
    }

    /// <summary>
    /// When a lease is untracked by topic and key, the shard remembers that, so that it can also end the lease on other nodes. Untracking a
    /// whole owner must leave no such records. They are not readable, so the test exceeds their limit and checks the metric that counts
    /// evictions.
    /// </summary>
    [Fact]
    public async Task Untracking_a_lease_owner_does_not_end_that_lease_on_other_nodes()
    {
        const int rememberedMax = 1_024;
        const string forgotten = "presence.leases.ends.forgotten";
        using var probe = new MeterProbe(_tracker.Self.Address);
        var owner = Owner.Lease(TimeSpan.FromHours(1), "all of mine");
        var keys = Enumerable.Range(0, rememberedMax + 1).Select(number => $"{number}").ToList();
        await _tracker.TrackManyAsync([.. keys.Select(key => new TrackRequest(_topic, key, owner, Meta.Empty))]);

        Assert.Equal(keys.Count, await _tracker.UntrackAsync(owner));
        Assert.Equal(0, probe.Read(forgotten));

        await _tracker.UntrackManyAsync([.. keys.Select(key => (_topic, key, owner))]);
        Assert.NotEqual(0, probe.Read(forgotten));
    }

    [Fact]
    public async Task The_presence_limit_rejects_new_presences_but_allows_renewals_and_updates()
    {
        var lease = Owner.Lease(TimeSpan.FromHours(1));
        await using var full = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0, Hocon = "presence.limits.presences = 2" });
        var tracker = full.Tracker;
        await tracker.TrackManyAsync([
            new TrackRequest("room:1", "ann", lease, Meta.Empty),
            new TrackRequest("room:1", "ben", lease, Meta.Empty),
        ]);

        var rejected = await Assert.ThrowsAsync<LimitExceededException>(() => tracker.TrackAsync("room:1", "cleo", lease));
        await Assert.ThrowsAsync<LimitExceededException>(() =>
            tracker.TrackManyAsync([
                new TrackRequest("room:1", "ann", lease, Meta.Empty),
                new TrackRequest("room:1", "cleo", lease, Meta.Empty),
            ])
        );

        Assert.Equal(
            "Limit exceeded for presences: 3 on this node. Allowed: at most 2 (option: presence.limits.presences).",
            rejected.Message
        );
        Assert.Equal(TrackStatus.AlreadyTracked, (await tracker.TrackAsync("room:1", "ann", lease)).Status);
        Assert.Equal(TrackStatus.Updated, (await tracker.TrackOrUpdateAsync("room:1", "ann", lease, new { away = true })).Status);
        await tracker.UntrackAsync("room:1", "ben", lease);
        Assert.Equal(TrackStatus.Tracked, (await tracker.TrackAsync("room:1", "cleo", lease)).Status);
    }

    [Fact]
    public async Task A_key_joins_with_its_first_presence_and_leaves_with_its_last()
    {
        await using var subscription = await _tracker.SubscribeAsync(_topic);
        await _tracker.TrackAsync(_topic, "alice", _owner);
        await _tracker.TrackAsync(_topic, "alice", _other);
        await _tracker.UntrackAsync(_topic, "alice", _owner);
        await _tracker.UntrackAsync(_topic, "alice", _other);

        var diffs = new[]
        {
            await subscription.NextAsync(),
            await subscription.NextAsync(),
            await subscription.NextAsync(),
            await subscription.NextAsync(),
        };

        Assert.Equal([1, 0, 0, 0], diffs.Select(diff => diff.KeysJoined.Count()));
        Assert.Equal([0, 0, 0, 1], diffs.Select(diff => diff.KeysLeft.Count()));
    }

    [Fact]
    public async Task TrackMany_and_UntrackMany_cause_one_diff_and_return_results_in_order()
    {
        var second = node.NewTopic();
        await _tracker.TrackAsync(_topic, "b", _owner);
        await using var subscription = await _tracker.SubscribeAsync(_topic);

        var results = await _tracker.TrackManyAsync([
            new TrackRequest(_topic, "a", _owner, Metas.From(new { n = 1 })),
            new TrackRequest(second, "a", _owner, Meta.Empty),
            new TrackRequest(_topic, "b", _owner, Meta.Empty),
            new TrackRequest(_topic, "c", _owner, Meta.Empty),
        ]);

        Assert.Equal(
            [TrackStatus.Tracked, TrackStatus.Tracked, TrackStatus.AlreadyTracked, TrackStatus.Tracked],
            results.Select(result => result.Status)
        );
        Assert.Equal(results[1].Ref, Assert.Single(_tracker.List(second)).Ref);
        Assert.Equal(["a", "c"], (await subscription.NextAsync()).KeysJoined);

        var ended = await _tracker.UntrackManyAsync([
            (_topic, "c", _owner),
            (_topic, "x", _owner),
            (second, "a", _owner),
            (_topic, "a", _owner),
        ]);

        Assert.Equal(
            [TrackStatus.Untracked, TrackStatus.NotTracked, TrackStatus.Untracked, TrackStatus.Untracked],
            ended.Select(result => result.Status)
        );
        Assert.Equal(["a", "c"], (await subscription.NextAsync()).KeysLeft.Order());
        Assert.Equal(["b"], _tracker.List(_topic).Keys);
    }

    [Fact]
    public async Task TrackOrUpdateMany_causes_one_diff_and_returns_results_in_order()
    {
        await _tracker.TrackAsync(_topic, "a", _owner, new { n = 1 });
        await _tracker.TrackAsync(_topic, "b", _owner, new { n = 1 });
        await using var subscription = await _tracker.SubscribeAsync(_topic);

        var results = await _tracker.TrackOrUpdateManyAsync([
            new TrackRequest(_topic, "c", _owner, Metas.From(new { n = 1 })),
            new TrackRequest(_topic, "b", _owner, Metas.From(new { n = 1 })),
            new TrackRequest(_topic, "a", _owner, Metas.From(new { n = 2 })),
        ]);

        Assert.Equal([TrackStatus.Tracked, TrackStatus.Unchanged, TrackStatus.Updated], results.Select(result => result.Status));
        var diff = await subscription.NextAsync();
        Assert.Equal(["c"], diff.Joins.Select(presence => presence.Key));
        Assert.Equal(["a"], diff.Updates.Select(update => update.Presence.Key));
        Assert.Empty(diff.Leaves);
        Assert.Equal([results[2].Ref, results[1].Ref, results[0].Ref], _tracker.List(_topic).Select(presence => presence.Ref));
    }

    [Fact]
    public async Task Empty_batches_return_no_results()
    {
        Assert.Empty(await _tracker.TrackOrUpdateManyAsync([]));
        Assert.Empty(await _tracker.TrackManyAsync([]));
        Assert.Empty(await _tracker.UntrackManyAsync([]));
    }

    [Fact]
    public async Task A_call_larger_than_one_shard_batch_returns_all_results_in_order()
    {
        var requests = Enumerable.Range(0, 2_500).Select(i => new TrackRequest(_topic, $"user{i:d4}", _owner, Meta.Empty)).ToList();

        var results = await _tracker.TrackManyAsync(requests).InTime();

        Assert.Equal(new TopicCount(2_500, 2_500), _tracker.Count(_topic));
        Assert.Equal(results.Select(result => result.Ref), _tracker.List(_topic).Select(presence => presence.Ref));
        Assert.Equal(2_500, (await _tracker.UntrackManyAsync([.. requests.Select(r => (r.Topic, r.Key, r.Owner))]).InTime()).Count);
        Assert.Empty(_tracker.List(_topic));
    }

    [Fact]
    public async Task A_list_is_a_snapshot_that_later_changes_do_not_touch()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner);
        var before = _tracker.List(_topic);

        await _tracker.TrackAsync(_topic, "bob", _owner);

        Assert.Equal(["alice"], before.Keys);
        Assert.Equal(["alice", "bob"], _tracker.List(_topic).Keys);
        Assert.True(_tracker.List(_topic).Version > before.Version);
    }

    [Fact]
    public async Task A_reader_never_misses_a_presence_during_an_update()
    {
        await _tracker.TrackAsync(_topic, "alice", _owner, new { n = 0 });
        var isDone = false;
        var gaps = 0;
        var reads = 0;
        var reader = Task.Run(() =>
        {
            while (!Volatile.Read(ref isDone))
            {
                reads++;
                var isWhole =
                    _tracker.List(_topic).MetaCount == 1
                    && _tracker.Count(_topic) == new TopicCount(1, 1)
                    && _tracker.GetByKey(_topic, "alice").Count == 1
                    && _tracker.TopicsOf("alice").Contains(_topic)
                    && _tracker.IsOnline("alice");
                gaps += isWhole ? 0 : 1;
            }
        });

        await Expect.UntilAsync(() => Volatile.Read(ref reads) > 0, "the reader to start");
        for (var i = 1; i <= 2_000; i++)
        {
            await _tracker.UpdateAsync(_topic, "alice", _owner, new { n = i });
        }

        Volatile.Write(ref isDone, true);
        await reader.InTime();
        Assert.True(reads > 0);
        Assert.Equal(0, gaps);
    }

    [Fact]
    public async Task Many_callers_at_once_each_read_their_own_writes()
    {
        await Task.WhenAll(
                Enumerable
                    .Range(0, 8)
                    .Select(caller =>
                        Task.Run(async () =>
                        {
                            var owner = Owner.Connection($"caller {caller}");
                            for (var i = 0; i < 50; i++)
                            {
                                var key = $"{caller}/{i}";
                                var tracked = await _tracker.TrackAsync(_topic, key, owner, new { i });
                                Assert.Equal(tracked.Ref, Assert.Single(_tracker.GetByKey(_topic, key)).Ref);
                                var updated = await _tracker.UpdateAsync(_topic, key, owner, new { i, again = true });
                                Assert.Equal(updated.Ref, Assert.Single(_tracker.GetByKey(_topic, key)).Ref);
                                if (i % 2 == 0)
                                {
                                    await _tracker.UntrackAsync(_topic, key, owner);
                                    Assert.Empty(_tracker.GetByKey(_topic, key));
                                }
                            }
                        })
                    )
            )
            .InTime();

        Assert.Equal(new TopicCount(200, 200), _tracker.Count(_topic));
        Assert.Equal(400, _tracker.List(_topic).Select(presence => presence.Ref).Distinct().Count() + 200);
    }

    [Fact]
    public async Task A_cancelled_call_changes_nothing()
    {
        using var cancelled = new CancellationTokenSource();
        await cancelled.CancelAsync();
        var token = cancelled.Token;
        await _tracker.TrackAsync(_topic, "alice", _owner, new { n = 1 });
        var before = _tracker.List(_topic);

        await Cancelled(() => _tracker.TrackAsync(_topic, "bob", _owner, cancellationToken: token));
        await Assert.ThrowsAsync<TaskCanceledException>(() => _tracker.TrackAsync(_topic, "bob", _owner, cancellationToken: token));
        await Cancelled(() => _tracker.TrackOrUpdateAsync(_topic, "alice", _owner, new { n = 2 }, cancellationToken: token));
        await Cancelled(() => _tracker.TrackManyAsync([new TrackRequest(_topic, "bob", _owner, Meta.Empty)], token));
        await Cancelled(() => _tracker.TrackOrUpdateManyAsync([new TrackRequest(_topic, "alice", _owner, Meta.Empty)], token));
        await Cancelled(() => _tracker.UpdateAsync(_topic, "alice", _owner, new { n = 2 }, token));
        await Cancelled(() => _tracker.UpdateAsync(_topic, "alice", _owner, (Meta _) => Meta.Empty, token));
        await Cancelled(() => _tracker.UntrackAsync(_topic, "alice", _owner, token));
        await Cancelled(() => _tracker.UntrackAsync(_owner, token));
        await Cancelled(() => _tracker.UntrackManyAsync([(_topic, "alice", _owner)], token));
        await Cancelled(() => _tracker.SubscribeAsync(_topic, token));
        await Cancelled(() => _tracker.LeaveAsync(token));

        await _tracker.UntrackAsync(_topic, "nobody", _owner);
        Assert.Same(before, _tracker.List(_topic));

        static Task Cancelled(Func<Task> call) => Assert.ThrowsAnyAsync<OperationCanceledException>(call);
    }

    [Fact]
    public void A_single_node_lists_itself_as_up()
    {
        var self = Assert.Single(_tracker.Nodes);

        Assert.Equal((_tracker.Self, true, NodeState.Up), (self.Node, self.IsSelf, self.State));
        Assert.True(_tracker.IsReady);
    }
}
