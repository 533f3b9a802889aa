using static PresenceTracker.Tests.Protocol.Replication.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>
/// Compares writes to thousands of presences of one key with those to as many keys, by the bytes that they allocate. Comparing a non-ASCII
/// owner allocates a string, so the bytes include each such comparison.
/// </summary>
public sealed class SharedKeyWriteTests
{
    private const int Count = 2_000;

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Tracking_and_renewing_leases_of_one_key_does_not_scan_them(bool isInvisible) =>
        AssertSimilarWork(keyOf =>
        {
            var core = WithPeer();
            var leases = Tracks(keyOf, isInvisible, lease: Hour);
            return () => [.. core.Write(leases), .. core.Write(leases)];
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Taking_over_the_held_leases_of_one_key_does_not_scan_them(bool isInvisible) =>
        AssertSimilarWork(keyOf =>
        {
            var core = WithHeld(keyOf, isInvisible, term: 1);
            var leases = Tracks(keyOf, isInvisible, lease: Hour);
            return () => core.Write(leases);
        });

    [Fact]
    public void Joining_beside_the_held_invisible_presences_of_one_key_does_not_scan_them() =>
        AssertSimilarWork(keyOf =>
        {
            var core = WithHeld(keyOf, isInvisible: true, term: 0);
            var joins = Tracks(keyOf, isInvisible: false, lease: TimeSpan.Zero);
            return () => core.Write(joins);
        });

    [Fact]
    public void A_diff_between_distant_states_pairs_each_presence_of_a_shared_key_with_its_update()
    {
        var (before, after) = (ViewOf(firstDot: 1, "old"), ViewOf(firstDot: Count + 1, "new"));

        var diff = TopicDiff.Between(before, after);

        Assert.Equal(Count, diff.Events.Length);
        Assert.Equal(Count, diff.Updates.Count(update => update.Previous.Owner == update.Presence.Owner));
        Assert.Equal(after, before.After(diff.Events)!.AsEnumerable());

        static TopicView ViewOf(int firstDot, string version) =>
            TopicView
                .Empty(Room)
                .After(
                    from number in Enumerable.Range(0, Count)
                    let dot = (ulong)(firstDot + number)
                    select PresenceEvent.Joined(new(PeerReplica, dot, IdOf("guest", number), $"{version}{number}", Meta.Empty, Hour))
                )!;
    }

    [Fact]
    public void Presences_are_found_by_owner_and_by_replica_while_a_key_grows_and_shrinks()
    {
        var random = new Random(1);
        ReplicaId[] replicas = [new(Self, 0, 0), new(Self, 0, 1), PeerReplica];
        var presences = default(KeyPresences);
        for (var dot = 1; dot <= 600; dot++)
        {
            var added = new Presence(replicas[random.Next(3)], (ulong)dot, IdOf("guest", random.Next(12)), "ref", Meta.Empty, Hour);
            var isShrinking = dot % 100 >= 50 && presences.Count > 0;
            presences = isShrinking ? presences.Without(presences[random.Next(presences.Count)]) : presences.With(added);

            Assert.Equal(presences.Where(presence => presence.Owner == added.Owner), presences.OwnedBy(added.Owner));
            Assert.Equal(
                presences.Where(presence => presence.Replica != added.Replica),
                presences.OfReplicas(replica => replica != added.Replica)
            );
        }
    }

    [Fact]
    public void Differences_owner_kinds_and_summaries_equal_a_scan_while_a_key_grows_to_thousands_and_shrinks()
    {
        var (random, summarizer) = (new Random(1), new DotSum());
        string[] kinds = ["actor:", "connection:", "lease:"];
        List<KeyPresences> states = [default];
        for (var dot = 1; dot <= 3_200; dot++)
        {
            var id = new PresenceId(Room, "guest", $"{kinds[random.Next(3)]}{random.Next(2_000)}");
            var last = states[^1];
            var isShrinking = last.Count > 1 && random.Next(10) < (dot > 1_600 ? 10 : 1);
            var presences = isShrinking
                ? last.Without(last[random.Next(last.Count)])
                : last.With(new(PeerReplica, (ulong)dot, id, "ref", Meta.Empty, Hour));
            states.Add(presences);

            var sum = summarizer.Summarize(presences);
            if (presences.Count > 40 && dot % 50 != 0)
                continue;

            Assert.Equal(presences.Sum(presence => (long)presence.Dot), sum);
            var (other, kind) = (states[Math.Max(0, dot - random.Next(100))], kinds[random.Next(3)]);
            Assert.Equal(presences.Except(other), presences.NotIn(other));
            Assert.Equal(other.Except(presences), other.NotIn(presences));
            Assert.Equal(
                presences.Where(presence => presence.Owner.StartsWith(kind, StringComparison.Ordinal)),
                presences.OwnedByKind(kind).OrderBy(presence => presence.Dot)
            );
        }
    }

    /// <param name="prepare">Given the key of each presence, returns the writes to measure.</param>
    private static void AssertSimilarWork(Func<Func<int, string>, Func<List<ReplicationEffect>>> prepare)
    {
        var separate = BytesOf(prepare(number => $"user{number}"));

        // The trees of a shared key allocate a path for each change. A scan allocates about a hundred times as much.
        Assert.InRange(BytesOf(prepare(_ => "guest")), 0, 8 * separate);

        static long BytesOf(Func<List<ReplicationEffect>> write)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            var effects = write();
            var bytes = GC.GetAllocatedBytesForCurrentThread() - before;

            var diffs = effects.OfType<ReplicationEffect.Publish>().SelectMany(publish => publish.Batch.AllDiffs);
            Assert.Equal(Count, diffs.Last().After.Count(presence => presence.Node == Self));
            return bytes;
        }
    }

    private static PresenceId IdOf(string key, int number) => new(Room, key, $"lease:café-{number:d4}");

    private static WriteOperation[] Tracks(Func<int, string> keyOf, bool isInvisible, TimeSpan lease) =>
        [
            .. from number in Enumerable.Range(1, Count)
            select new WriteOperation.Track(IdOf(keyOf(number), number), $"own{number}", Meta.Empty, Hour, OrUpdate: true, lease)
            {
                IsInvisible = isInvisible,
            },
        ];

    private static CoreDriver WithHeld(Func<int, string> keyOf, bool isInvisible, int term)
    {
        ImmutableArray<Presence> held =
        [
            .. from dot in Enumerable.Range(1, Count)
            select new Presence(PeerReplica, (ulong)dot, IdOf(keyOf(dot), dot), $"r{dot}", Meta.Empty, Hour, term)
            {
                IsInvisible = isInvisible,
            },
        ];
        var core = WithPeer();
        core.Feed(new GossipEffect.DeliverChanges(new ReplicaChanges(PeerReplica, 0, Count, Count, Count, held, []), Other, PushNumber: 1));
        core.Feed(new MembershipEffect.NodeDown(Other));
        core.Advance(TimeSpan.FromMinutes(1));
        return core;
    }

    private sealed class DotSum : KeySummarizer<long>
    {
        protected override long SummaryOf(Presence presence) => (long)presence.Dot;

        protected override long Merge(long one, long other) => one + other;
    }
}
