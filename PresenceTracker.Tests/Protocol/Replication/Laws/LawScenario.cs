using CsCheck;

namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>A random case for the property tests of replication: the limits of a small cluster, and the steps that it runs.</summary>
/// <param name="Nodes">How many nodes there are.</param>
/// <param name="LogRemovals">How many removals fit into the operation logs of a set.</param>
/// <param name="MessageBytes">The size limit of a message.</param>
/// <param name="VisibilityBatchSize">How many presences are unlisted per batch when a node fails, or listed when it returns.</param>
internal sealed record LawScenario(int Nodes, int LogRemovals, int MessageBytes, int VisibilityBatchSize, ImmutableArray<LawStep> Steps)
{
    // Room for a few entries and removals, give or take one byte. The first number of each choice is its weight.
    private static readonly Gen<int> AnyMessageBytes = Gen.Select(
        Gen.Frequency((2, (1, 1)), (2, (1, 2)), (2, (2, 0)), (2, (2, 1)), (1, (2, 2)), (1, (3, 0))),
        Gen.Frequency((4, -1), (3, 0), (3, 1)),
        (size, slack) =>
            Math.Max(
                LawWorld.EntryBytes + LawWorld.RemovalBytes,
                (size.Item1 * LawWorld.EntryBytes) + (size.Item2 * LawWorld.RemovalBytes) + slack
            )
    );

    private static readonly (int Weight, LawAction Action)[] Operations =
    [
        (16, LawAction.Track),
        (10, LawAction.Update),
        (6, LawAction.Untrack),
        (8, LawAction.Burst),
    ];

    private static readonly (int Weight, LawAction Action)[] Messages =
    [
        (9, LawAction.Push),
        (16, LawAction.Deliver),
        (4, LawAction.Duplicate),
        (3, LawAction.Lose),
        (8, LawAction.Pull),
        (8, LawAction.PullFromRandomPosition),
        (10, LawAction.PullAllReplicas),
    ];

    private static readonly (int Weight, LawAction Action)[] Membership =
    [
        (4, LawAction.Disconnect),
        (3, LawAction.Expire),
        (3, LawAction.Down),
        (2, LawAction.Remove),
        (7, LawAction.DeliverRecord),
        (5, LawAction.Show),
        (8, LawAction.AdvanceVisibilityChanges),
        (1, LawAction.Crash),
        (1, LawAction.Restart),
        (1, LawAction.RaiseIncarnation),
    ];

    /// <summary>Scenarios with writes, messages and membership changes.</summary>
    public static readonly Gen<LawScenario> Any = Of([.. Operations, .. Messages, .. Membership], stepsMin: 30, stepsMax: 110);

    /// <summary>Scenarios with writes and messages, in which all nodes stay up.</summary>
    public static readonly Gen<LawScenario> OnlyMessages = Of([.. Operations, .. Messages], stepsMin: 20, stepsMax: 70);

    /// <summary>Scenarios with only local writes.</summary>
    public static readonly Gen<LawScenario> OnlyOperations = Of(Operations, stepsMin: 10, stepsMax: 30);

    /// <summary>Scenarios with so few writes that a handful of messages can replicate them all.</summary>
    public static readonly Gen<LawScenario> FewOperations = Of(Operations, stepsMin: 5, stepsMax: 12);

    public override string ToString() =>
        $"{Nodes} nodes, log {LogRemovals}, message {MessageBytes} B, visibility batch {VisibilityBatchSize}: {string.Join("; ", Steps)}";

    private static Gen<LawScenario> Of((int Weight, LawAction Action)[] actions, int stepsMin, int stepsMax)
    {
        var step = Gen.Select(Gen.Frequency(actions), Gen.Byte, Gen.Byte, Gen.Byte, (action, node, peer, choice) =>
            new LawStep(action, node, peer, choice)
        );
        return Gen.Select(
            Gen.Int[3, 4],
            Gen.Int[1, 4],
            AnyMessageBytes,
            Gen.Frequency((3, 1), (2, 2)),
            step.Array[stepsMin, stepsMax],
            (nodes, log, bytes, batchSize, steps) => new LawScenario(nodes, log, bytes, batchSize, [.. steps])
        );
    }
}
