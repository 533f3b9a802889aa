using CsCheck;

namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>A property test case in which an outdated receiver catches up by pulling from a node that keeps writing.</summary>
internal sealed class LawCatchUp
{
    private readonly LawCatchUpCase _case;
    private readonly Prng _prng;
    private readonly LawWorld _world;
    private readonly LawState _relay;
    private readonly LawState _receiver;
    private LawCoverage _seen;
    private int _tracked;

    public LawCatchUp(LawCatchUpCase testCase)
    {
        _case = testCase;
        _prng = new Prng(testCase.Seed);
        _world = new LawWorld(
            new LawScenario(Nodes: 1, testCase.LogRemovals, testCase.MessageBytes, VisibilityBatchSize: 1_000, Steps: [])
        );
        _relay = new LawState([History], _world.Options, _ => { });
        _receiver = new LawState([History], _world.Options, seen => _seen |= seen);
    }

    private LawNode Origin => _world.Nodes[0];

    private ReplicaHistory History => Origin.History;

    public LawCoverage Run()
    {
        for (var i = 0; i < _case.Presences; i++)
        {
            if (i == _case.KnownAtStart)
                _receiver.Merge(Origin.Set);
            Track($"k{i:d2}");
        }

        // Overflow the log of recent operations, so that the receiver needs a snapshot, which arrives in chunks.
        for (var i = 0; i <= _case.LogRemovals; i++)
        {
            Update();
        }

        var began = History.Version;
        _relay.Merge(Origin.Set);
        for (var pull = 0; !Pull(); pull++)
        {
            // Each response has at least one new entry, which bounds the number of pulls.
            Assert.True(pull <= _case.Presences, "The catch-up did not complete.");
            for (var i = 0; i < _case.OperationsPerPull; i++)
            {
                Change();
            }
        }

        _receiver.CheckContents();
        Assert.Equal(
            History.LiveAt(History.Version).Select(LawReader.TextOf).Order(StringComparer.Ordinal),
            _receiver.Listed.Select(LawReader.TextOf).Order(StringComparer.Ordinal)
        );
        if (History.RemovalsIn(began, History.Version).Count() > _case.LogRemovals)
            _seen |= LawCoverage.LogOverflow;
        return _seen | _world.Seen;
    }

    /// <summary>Pulls once, and returns whether the receiver has caught up with the origin.</summary>
    private bool Pull()
    {
        if (_case.IsRelayed)
        {
            _relay.Merge(Origin.Set);
            _seen |= LawCoverage.Relay;
        }

        // The smallest limit that guarantees progress: one message per new operation, plus one for the next chunk.
        var partsMax = _case.OperationsPerPull + 1;
        foreach (var part in _receiver.Pull(_case.IsRelayed ? _relay.Set : Origin.Set, History, partsMax))
        {
            _receiver.Apply(part);
        }

        return _receiver.Set.PositionOf(History.Replica)!.Value.Context == History.Version;
    }

    private void Change()
    {
        switch (_prng.Next(4))
        {
            case 0:
                Track($"x{_tracked++:d2}");
                break;
            case 1 when History.LiveAt(History.Version).Count() > 1:
                Origin.Untrack(AnyLive().Id);
                break;
            default:
                Update();
                break;
        }
    }

    private void Track(string key) => Origin.Track(new PresenceId("t0", key, "p" + LawWorld.Padding), LawWorld.Metas[0]);

    private void Update()
    {
        var presence = AnyLive();
        var digit = (presence.Meta.ToString()[5] - '0' + 1) % 10;
        Origin.Update(presence.Id, LawWorld.Metas[digit]);
    }

    private Presence AnyLive()
    {
        var live = History.LiveAt(History.Version).ToList();
        return live[_prng.Next(live.Count)];
    }
}

/// <param name="Presences">The number of presences when the catch-up begins.</param>
/// <param name="KnownAtStart">How many of them the receiver already has.</param>
/// <param name="LogRemovals">How many removals the log holds.</param>
/// <param name="OperationsPerPull">
/// The number of operations between two pulls. At most half of the log, because a full log drops its older half.
/// </param>
/// <param name="MessageBytes">The size limit of a message.</param>
/// <param name="IsRelayed">Whether the receiver pulls from an up-to-date third node instead of the origin.</param>
/// <param name="Seed">The seed of the random operations.</param>
internal sealed record LawCatchUpCase(
    int Presences,
    int KnownAtStart,
    int LogRemovals,
    int OperationsPerPull,
    int MessageBytes,
    bool IsRelayed,
    ulong Seed
)
{
    public static readonly Gen<LawCatchUpCase> Any =
        from log in Gen.Int[2, 6]
        from operations in Gen.Int[1, log / 2]
        from presences in Gen.Int[2, 20]
        from known in Gen.Int[0, 24]
        from entries in Gen.Int[2, 3]
        from removals in Gen.Int[0, 2]
        from slack in Gen.Int[-1, 1]
        from isRelayed in Gen.Bool
        from seed in Gen.ULong
        select new LawCatchUpCase(
            presences,
            known,
            log,
            operations,
            (entries * LawWorld.EntryBytes) + (removals * LawWorld.RemovalBytes) + slack,
            isRelayed,
            seed
        );
}
