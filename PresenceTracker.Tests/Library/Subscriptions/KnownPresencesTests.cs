using CsCheck;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.Tests.Library.Subscriptions;

/// <summary>Random batches of changes and exchanges, including several of one lease in one diff.</summary>
public sealed class KnownPresencesTests
{
    private const string Topic = "room:1";
    private const int KeyCount = 3;

    private static readonly ReplicaId[] Replicas =
    [
        .. Enumerable.Range(0, 3).Select(index => new ReplicaId(new NodeId($"node{index}:1", new Incarnation(1, (ulong)index)), 0, 1)),
    ];

    private enum Step
    {
        JoinOrLeave,
        Update,
        Exchange,
        Read,
        ReadMerged,
    }

    [Fact]
    public void Each_leave_and_update_names_the_object_that_the_subscriber_has() =>
        Gen.Select(Gen.Enum<Step>(), Gen.Int[0, KeyCount - 1], Gen.Int[0, Replicas.Length - 1]).Array[0, 60].ForAll(Run, iter: 1_000);

    private static void Run((Step Step, int Key, int Replica)[] steps)
    {
        var (state, known, view) = (new ReadableState(Replicas[0], version: 0), new KnownPresences(), TopicView.Empty(Topic));
        var (listed, kept, dot) = (new Presence?[KeyCount], new List<Presence>(), 0UL);

        foreach (var (step, key, replica) in steps.Append((Step.Read, 0, 0)))
        {
            // A lease that leaves returns with the same ref, as after a partition.
            switch (step, listed[key])
            {
                case (Step.Read or Step.ReadMerged, _):
                    foreach (var diff in state.CompleteBatch().Diffs)
                        Read(step == Step.Read ? diff : TopicDiff.Between(view, diff.After));
                    break;
                case (_, null):
                    state.Join(listed[key] = Lease(key, replica, $"ref{key}"));
                    break;
                case (Step.JoinOrLeave, { } lease):
                    state.Leave(lease, LeaveReason.NodeDown);
                    listed[key] = null;
                    break;
                case (_, { } lease):
                    state.Exchange(lease, listed[key] = Lease(key, replica, step == Step.Update ? $"update{dot}" : lease.Ref));
                    break;
            }
        }

        Presence Lease(int key, int replica, string @ref) =>
            new(Replicas[replica], ++dot, new PresenceId(Topic, $"user{key}", "lease:http"), @ref, Meta.Empty, TimeSpan.Zero, term: 1);

        void Read(TopicDiff diff)
        {
            foreach (var change in known.Apply(diff).Events)
            {
                if (change.Kind != PresenceEventKind.Joined)
                    Assert.True(kept.Remove(change.Previous ?? change.Presence), $"The subscriber does not have the object of {change}.");
                if (change.Kind != PresenceEventKind.Left)
                    kept.Add(change.Presence);
            }

            view = diff.After;
            Assert.Equal(view.Select(presence => presence.Ref).Order(), kept.Select(presence => presence.Ref).Order());
        }
    }
}
