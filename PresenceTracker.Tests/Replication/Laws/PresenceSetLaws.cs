using System.Runtime.CompilerServices;
using CsCheck;

namespace PresenceTracker.Tests.Replication.Laws;

/// <summary>
/// Properties of <see cref="PresenceSet"/> that hold however messages are split, reordered, lost or duplicated. See
/// docs/internals/testing.md.
/// </summary>
[Trait(Suite.Name, Suite.Both)]
public sealed class PresenceSetLaws(ITestOutputHelper output)
{
    private const LawClass Cuts = LawClass.ThreeReplicas | LawClass.Update | LawClass.Chunk | LawClass.Split | Sizes;

    private const LawClass Sizes =
        LawClass.LogUnder | LawClass.LogAt | LawClass.LogOver | LawClass.MessageUnder | LawClass.MessageAt | LawClass.MessageOver;

    [Fact]
    public void Nodes_converge_and_diffs_match_the_list_despite_split_reordered_lost_duplicated_and_relayed_messages() =>
        Check(LawScenario.Any, LawClass.All, scenario =>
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
        Check(LawScenario.OnlyMessages, LawClass.Messages | Sizes, scenario =>
        {
            // The assertions are in LawReader, which checks each leave and join against the history.
            var world = new LawWorld(scenario);
            world.Run();
            return world.Seen;
        });

    [Fact]
    public void Merging_is_commutative_associative_and_idempotent() =>
        Check(Gen.Select(LawScenario.OnlyOperations, Gen.Int[0, 255].Array[9]), Cuts, one =>
        {
            var (scenario, versions) = one;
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
        Check(Gen.Select(LawScenario.OnlyOperations, Gen.ULong, Gen.ULong), Cuts, one =>
        {
            var (scenario, first, second) = one;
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
            LawClass.Chunk | LawClass.Split,
            one =>
            {
                var (scenario, countMax, seed) = one;
                var history = new LawSnapshots(scenario);
                var messages = history.Few(countMax, new Prng(seed));
                Assert.Single(Orders(messages).Select(order => history.NewState().ApplyInOrder(order).Text).Distinct());
                return messages.Count < countMax ? default : history.Seen;
            }
        );

    [Fact]
    public void Catch_up_completes_even_if_concurrent_writes_overflow_the_log() =>
        Check(LawCatchUpCase.Any, LawClass.Update | LawClass.Chunk | LawClass.Split | LawClass.Relay | LawClass.LogOutrun, one =>
            new LawCatchUp(one).Run()
        );

    private static IEnumerable<IReadOnlyList<Dots>> Orders(IReadOnlyList<Dots> messages) =>
        messages.Count == 0
            ?
            [
                [],
            ]
            : messages.SelectMany(
                (first, place) =>
                    Orders([.. messages.Where((_, other) => other != place)]).Select(rest => (IReadOnlyList<Dots>)[first, .. rest])
            );

    private void Check<T>(Gen<T> cases, LawClass needed, Func<T, LawClass> run, [CallerMemberName] string law = "") =>
        Law.Check(output, nameof(PresenceSetLaws), cases, needed, run, law);
}
