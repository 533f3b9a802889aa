using CsCheck;

namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// Tests the ranges that record, for each dot (an operation's sequence number), as of which version of the writer's data a node knows it.
/// These are property tests (laws). A delta carries all operations in a range, so it also updates what is known of earlier dots. A chunk of
/// a snapshot describes only its own range. The context is the version up to which all operations are known.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class KnownRangesLaws(ITestOutputHelper output)
{
    private const int DotsMax = 12;

    private static readonly Gen<(ulong From, ulong To, ulong AsOf, bool IsDelta)[]> Messages = (
        from isDelta in Gen.Bool
        from @from in Gen.ULong[0, DotsMax - 1]
        from to in Gen.ULong[@from + 1, DotsMax]
        from asOf in Gen.ULong[to, DotsMax + 3]
        select (@from, to, isDelta ? to : asOf, isDelta)
    ).Array[1, 14];

    [Fact]
    public void Ranges_match_a_model_that_stores_a_version_for_every_dot() =>
        Law.Check(
            output,
            nameof(KnownRangesLaws),
            Messages,
            LawCoverage.Chunk | LawCoverage.Split | LawCoverage.Reordering | LawCoverage.Duplication,
            messages =>
            {
                var ranges = new KnownRanges();
                var model = new ulong[DotsMax + 1];
                var seen = LawCoverage.None;
                foreach (var (from, to, asOf, isDelta) in messages)
                {
                    var older = Dots(from, to).Where(dot => model[dot] < asOf).ToList();
                    Assert.Equal(older, ranges.OlderThan(from, to, asOf).SelectMany(range => Dots(range.From, range.To)));
                    seen |= older.Count == 0 ? LawCoverage.Duplication : LawCoverage.None;
                    seen |= from > ContiguousTo(model) ? LawCoverage.Reordering : LawCoverage.None;
                    seen |= older.Count > 0 && older.Count < (int)(to - from) ? LawCoverage.Split : LawCoverage.None;
                    seen |= isDelta ? LawCoverage.None : LawCoverage.Chunk;

                    ranges.MarkKnown(from, to, asOf, isDelta);
                    foreach (var dot in Dots(0, DotsMax))
                    {
                        // A version of zero means that the dot is unknown.
                        var isAdvanced = isDelta && model[dot] > 0 && model[dot] >= from;
                        if (isAdvanced || (dot > from && dot <= to))
                        {
                            model[dot] = Math.Max(model[dot], asOf);
                        }
                    }

                    Compare(model, ranges);
                }

                return seen;
            }
        );

    private static void Compare(ulong[] model, KnownRanges ranges)
    {
        var context = Dots(0, DotsMax).LastOrDefault(w => Dots(0, w).All(dot => model[dot] >= w));
        var snapshotReceivedTo = Dots(0, DotsMax).TakeWhile(dot => model[dot] > context).LastOrDefault();
        Assert.Equal(context, ranges.Context);
        Assert.Equal(ContiguousTo(model), ranges.ContiguousTo);
        Assert.Equal(snapshotReceivedTo, ranges.Position.SnapshotReceivedTo);
        Assert.Equal(Dots(0, snapshotReceivedTo).Select(dot => model[dot]).DefaultIfEmpty(0UL).Min(), ranges.Position.SnapshotVersion);
    }

    private static ulong ContiguousTo(ulong[] model) => Dots(0, DotsMax).TakeWhile(dot => model[dot] > 0).LastOrDefault();

    private static IEnumerable<ulong> Dots(ulong from, ulong to)
    {
        for (var dot = from + 1; dot <= to; dot++)
        {
            yield return dot;
        }
    }
}
