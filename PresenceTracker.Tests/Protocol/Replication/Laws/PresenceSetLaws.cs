using System.Runtime.CompilerServices;
using CsCheck;

namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// Properties of <see cref="PresenceSet"/> that hold however messages are split, reordered, lost or duplicated. See
/// docs/internals/testing.md.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class PresenceSetLaws(ITestOutputHelper output)
{
    private const LawCoverage MergeCases =
        LawCoverage.ThreeReplicas | LawCoverage.Update | LawCoverage.Chunk | LawCoverage.Split | BoundaryCases;

    private const LawCoverage BoundaryCases =
        LawCoverage.LogUnder
        | LawCoverage.LogAt
        | LawCoverage.LogOver
        | LawCoverage.MessageUnder
        | LawCoverage.MessageAt
        | LawCoverage.MessageOver;

    [Fact]
    public void Nodes_converge_and_diffs_match_the_list_despite_split_reordered_lost_duplicated_and_relayed_messages() =>
        Check(LawScenario.Any, LawCoverage.All, scenario =>
        {
            // LawReader checks each diff.
            var world = new LawWorld(scenario);
            world.Run();
            world.Quiesce();
            world.CheckAgreement();
            return world.Seen;
        });

    [Fact]
    public void Update_never_appears_as_a_leave_and_a_join_however_messages_are_split() =>
        Check(LawScenario.OnlyMessages, LawCoverage.Messages | BoundaryCases, scenario =>
        {
            // The assertions are in LawReader, which checks each leave and join against the history.
            var world = new LawWorld(scenario);
            world.Run();
            return world.Seen;
        });

    [Fact]
    public void Merging_is_commutative_associative_and_idempotent() =>
        Check(Gen.Select(LawScenario.OnlyOperations, Gen.Int[0, 255].Array[9]), MergeCases, testCase =>
        {
            var (scenario, versions) = testCase;
            var history = new LawSnapshots(scenario);
            LawState A() => history.StateAt(versions[..3]);
            LawState B() => history.StateAt(versions[3..6]);
            LawState C() => history.StateAt(versions[6..]);

            var ab = A().Merge(B()).CheckContents();
            Assert.Equal(ab.Text, B().Merge(A()).Text);
            Assert.Equal(A().Merge(B()).Merge(C()).CheckContents().Text, A().Merge(B().Merge(C())).Text);

            var events = ab.EventCount;
            Assert.Equal(ab.Text, ab.Merge(A()).Merge(B()).Merge(ab).Text);
            Assert.Equal(events, ab.EventCount);
            return history.Seen;
        });

    [Fact]
    public void Reordered_and_duplicated_messages_produce_the_same_state() =>
        Check(Gen.Select(LawScenario.OnlyOperations, Gen.ULong, Gen.ULong), MergeCases, testCase =>
        {
            var (scenario, first, second) = testCase;
            var history = new LawSnapshots(scenario);
            Assert.Equal(
                history.NewState().ApplyAll(history.Messages, new Prng(first)).CheckContents().Text,
                history.NewState().ApplyAll(history.Messages, new Prng(second)).Text
            );
            return history.Seen;
        });

    /// <summary>Uses one replica, because messages of different replicas are independent.</summary>
    [Fact]
    public void Every_permutation_of_up_to_five_messages_produces_the_same_state() =>
        Check(
            Gen.Select(LawScenario.FewOperations, Gen.Frequency((8, Gen.Const(3)), (4, Gen.Const(4)), (1, Gen.Const(5))), Gen.ULong),
            LawCoverage.Chunk | LawCoverage.Split,
            testCase =>
            {
                var (scenario, countMax, seed) = testCase;
                var history = new LawSnapshots(scenario);
                var messages = history.SampleMessages(countMax, new Prng(seed));
                Assert.Single(Permutations(messages).Select(order => history.NewState().ApplyInOrder(order).Text).Distinct());
                return messages.Count < countMax ? default : history.Seen;
            }
        );

    [Fact]
    public void Catch_up_completes_even_if_concurrent_writes_overflow_the_log() =>
        Check(
            LawCatchUpCase.Any,
            LawCoverage.Update | LawCoverage.Chunk | LawCoverage.Split | LawCoverage.Relay | LawCoverage.LogOverflow,
            testCase => new LawCatchUp(testCase).Run()
        );

    private static IEnumerable<IReadOnlyList<ReplicaChanges>> Permutations(IReadOnlyList<ReplicaChanges> messages) =>
        messages.Count == 0
            ?
            [
                [],
            ]
            : messages.SelectMany(
                (first, index) =>
                    Permutations([.. messages.Where((_, other) => other != index)])
                        .Select(rest => (IReadOnlyList<ReplicaChanges>)[first, .. rest])
            );

    private void Check<T>(Gen<T> cases, LawCoverage required, Func<T, LawCoverage> run, [CallerMemberName] string law = "") =>
        Law.Check(output, nameof(PresenceSetLaws), cases, required, run, law);
}
