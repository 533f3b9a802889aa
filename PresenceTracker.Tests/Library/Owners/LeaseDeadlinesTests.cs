using CsCheck;

namespace PresenceTracker.Tests.Library.Owners;

public sealed class LeaseDeadlinesTests
{
    private static readonly NodeId Self = new("a:1", new Incarnation(1, 1));

    private static readonly Gen<(int Lease, int At, int Change)[]> Changes = Gen.Select(Gen.Int[0, 9], Gen.Int[0, 5], Gen.Int[0, 5]).Array[
        0,
        100
    ];

    [Fact]
    public void Each_lease_expires_at_its_latest_deadline_after_random_changes() =>
        Changes.ForAll(
            changes =>
            {
                var leases = Enumerable.Range(0, 10).Select(LeaseOf).ToList();
                var deadlines = new LeaseDeadlines();
                var expected = new Dictionary<PresenceId, int>();
                foreach (var (number, at, change) in changes)
                {
                    var id = leases[number].Presence.Id;
                    switch (change)
                    {
                        case 0:
                            deadlines.Remove(leases[number]);
                            expected.Remove(id);
                            break;
                        case 1:
                            var due = expected.Where(lease => lease.Value <= at).Select(lease => lease.Key).ToHashSet();
                            Assert.Equal(due, deadlines.TakeExpired(new MonotonicTime(at)).ToHashSet());
                            foreach (var gone in due)
                                expected.Remove(gone);
                            break;
                        default:
                            deadlines.Set(leases[number], new MonotonicTime(at));
                            expected[id] = at;
                            break;
                    }

                    Assert.Equal(expected.Count == 0 ? null : expected.Values.Min(), deadlines.Next?.Ticks);
                }
            },
            iter: 1_000
        );

    private static OwnedPresence LeaseOf(int number) =>
        new(
            new Presence(
                new ReplicaId(Self, 0, 0),
                1,
                new PresenceId("room", $"user:{number}", "lease:http"),
                "r",
                Meta.Empty,
                TimeSpan.Zero,
                term: 1
            ),
            actor: null
        );
}
