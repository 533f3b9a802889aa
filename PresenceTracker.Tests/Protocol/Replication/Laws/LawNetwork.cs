namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// Simulates the network of a <see cref="LawWorld"/>. It checks each message against its replica's history, and also checks the state of
/// each node that reports being caught up. A replica is the data that one shard of one node writes. Its operations are numbered: a
/// presence's dot is the operation that last wrote it, and a node's context is the operation up to which it has applied them all.
/// </summary>
internal sealed class LawNetwork(LawWorld world)
{
    private const int ReplyPartsMax = 4;

    private readonly List<(LawNode To, ReplicaChanges Changes)> _inFlight = [];

    public void Push(LawNode node)
    {
        var parts = node.Set.OwnOperationsAfter(node.PushedTo);
        Check(node, parts);
        world.RecordCoverage(LawSizes.Of(parts, node.PushedTo, node.Set.Context, node.History, world.Options));
        node.PushedTo = node.Set.Context;
        foreach (var other in world.Nodes.Where(other => other != node))
        {
            _inFlight.AddRange(parts.Select(part => (other, part)));
        }
    }

    /// <summary>
    /// Pulls a random replica from the node's real position. The response stays in flight until a later step delivers it.
    /// </summary>
    public void Pull(LawNode node, LawNode from, int choice)
    {
        var replica = AnyReplica(node, choice);
        if (node.Set.PositionOf(replica) is { } position)
        {
            _inFlight.AddRange(Serve(from, replica, position, 1 + (choice % ReplyPartsMax)).Select(part => (node, part)));
        }
    }

    /// <summary>Pulls from an arbitrary position, to produce overlapping ranges of all kinds.</summary>
    public void PullFromRandomPosition(LawNode node, LawNode from, int choice)
    {
        var replica = AnyReplica(node, choice);
        var version = world.HistoryOf(replica).Version;
        var context = choice % 3 == 0 ? 0 : (ulong)choice % (version + 1);
        var snapshotReceivedTo = (ulong)(choice / 3) % (context + 1);
        var position = new PullPosition(context, snapshotReceivedTo, snapshotReceivedTo == 0 ? 0 : context + 1 + ((ulong)choice % 3));
        _inFlight.AddRange(Serve(from, replica, position, 1 + (choice % ReplyPartsMax)).Select(part => (node, part)));
    }

    /// <summary>Pulls every live replica once, and applies the responses immediately.</summary>
    public void Exchange(LawNode node, LawNode from)
    {
        foreach (var replica in node.Set.Replicas.LiveIds.Where(replica => replica != node.Set.Self).ToList())
        {
            Exchange(node, from, replica);
        }
    }

    public void Exchange(LawNode node, LawNode from, ReplicaId replica)
    {
        if (node.Set.PositionOf(replica) is { } position)
        {
            foreach (var part in Serve(from, replica, position, ReplyPartsMax))
            {
                Apply(node, part);
            }
        }
    }

    public void Transfer(LawAction action, int messageChoice, int duplicateChoice)
    {
        if (_inFlight.Count == 0)
        {
            return;
        }

        var index = messageChoice % Math.Min(_inFlight.Count, 12);
        var (to, changes) = _inFlight[index];
        if (action != LawAction.Duplicate)
        {
            _inFlight.RemoveAt(index);
        }

        world.RecordCoverage(
            action switch
            {
                LawAction.Lose => LawCoverage.Loss,
                LawAction.Duplicate => LawCoverage.Duplication,
                _ => _inFlight.Take(index).Any(earlier => earlier.To == to && earlier.Changes.Replica == changes.Replica)
                    ? LawCoverage.Reordering
                    : LawCoverage.None,
            }
        );
        if (action != LawAction.Lose)
        {
            Apply(to, changes);
            if (duplicateChoice % 4 == 0)
            {
                ApplyAgain(to, changes);
            }
        }
    }

    /// <summary>Delivers the messages that are still in flight after convergence, and asserts that they change nothing.</summary>
    public void DeliverLeftovers()
    {
        foreach (var (to, changes) in _inFlight)
        {
            ApplyAgain(to, changes);
        }
    }

    public void CheckContents(LawNode node, ReplicaId replica)
    {
        var entries = node.Set.Serve(replica, new PullPosition(0, 0, 0), int.MaxValue).SelectMany(part => part.Entries);
        var live = world.HistoryOf(replica).LiveAt(node.Set.PositionOf(replica)!.Value.Context);
        Assert.True(live.SequenceEqual(entries), "A caught-up replica differs from its history.");
    }

    private static ReplicaId AnyReplica(LawNode node, int choice)
    {
        var replicas = node.Set.Replicas.Ids.ToList();
        return replicas[choice / 8 % replicas.Count];
    }

    private void Apply(LawNode to, ReplicaChanges changes)
    {
        var verdict = to.Set.Apply(changes, world.Now);
        to.RecordAutomaticRemovals(RemovalCause.Replaced);
        Assert.DoesNotContain(verdict, new[] { ApplyVerdict.Malformed, ApplyVerdict.TooScattered, ApplyVerdict.OwnReplica });
        if (verdict == ApplyVerdict.Applied)
        {
            CheckContents(to, changes.Replica);
        }
    }

    private static void ApplyAgain(LawNode to, ReplicaChanges changes)
    {
        to.CompleteBatch();
        var events = to.Reader.EventCount;
        var position = to.Set.PositionOf(changes.Replica);
        to.Set.Apply(changes);
        to.CompleteBatch();
        Assert.Equal(events, to.Reader.EventCount);
        Assert.Equal(position, to.Set.PositionOf(changes.Replica));
    }

    private ImmutableArray<ReplicaChanges> Serve(LawNode from, ReplicaId replica, PullPosition position, int partsMax)
    {
        var parts = from.Set.Serve(replica, position, partsMax);
        Check(from, parts);
        if (from.Set.PositionOf(replica) is { } own && own.Context > position.Context)
        {
            world.RecordCoverage(LawSizes.Of(parts, position.Context, own.Context, world.HistoryOf(replica), world.Options));
        }

        return parts;
    }

    private void Check(LawNode from, ImmutableArray<ReplicaChanges> parts)
    {
        foreach (var part in parts)
        {
            var history = world.HistoryOf(part.Replica);
            Assert.True(part.IsWellFormed(shardCount: null), "A message is malformed.");
            Assert.True(part.LatestVersion <= history.Version, "A message's latest version exceeds the replica's version.");
            Assert.True(LawSizes.BytesOf(part) <= world.Options.MessageBytesMax, "A message exceeds the size limit.");
            var isComplete = history.LiveThrough(part.AsOf, part.LatestVersion).Where(IsInRange).All(part.Entries.Contains);
            Assert.True(isComplete, "A message omits an entry that was live from its version to its latest version.");
            Assert.True(part.Entries.All(history.LiveAt(part.AsOf).ToList().Contains), "A message contains a dead entry.");
            if (part.IsDelta)
            {
                Assert.True(history.RemovalsIn(part.From, part.To).SequenceEqual(part.Removals), "A delta has the wrong removals.");
            }

            bool IsInRange(Presence presence) => presence.Dot > part.From && presence.Dot <= part.To;
        }

        if (parts.Any(part => part.Replica != from.Set.Self))
            world.RecordCoverage(LawCoverage.Relay);
    }
}
