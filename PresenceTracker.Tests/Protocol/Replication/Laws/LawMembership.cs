namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// Simulates the membership events of a <see cref="LawWorld"/>, in an order that the real membership core could produce. A node hides the
/// presences of a peer that is down, and shows them when it returns. A peer's membership record has its incarnation (one run of its
/// process) and its shard's epoch (restart count). The parameter <c>choice</c> is a random number.
/// </summary>
internal sealed class LawMembership(LawWorld world)
{
    /// <summary>Reports to <paramref name="node"/> that <paramref name="other"/> is down or removed.</summary>
    public void Hide(LawNode node, LawNode other, bool isRemoval, int choice)
    {
        var peer = node.Peers[other.Address];
        var record = other.Records[peer.RecordIndex];
        if (peer.State == LawPeerState.Removed || (peer.State == LawPeerState.Down && !isRemoval))
        {
            return;
        }

        node.CompleteBatch();
        RecordVisibilityBatchCoverage(node.Reader.ListedOf(record.Node).Count());
        if (isRemoval)
        {
            node.Set.Replicas.NodeRemoved(record.Node, (choice & 1) == 0 ? LeaveReason.NodeDown : LeaveReason.NodeLeft, world.Now);
            peer.State = LawPeerState.Removed;
            world.RecordCoverage(LawCoverage.Purge);
        }
        else
        {
            if (node.Set.Replicas.HasVisibilityChanges)
                world.RecordCoverage(LawCoverage.InterruptedVisibilityChange);
            node.Set.Replicas.NodeDown(record.Node, world.Now);
            peer.State = LawPeerState.Down;
            world.RecordCoverage(LawCoverage.Hide);
        }
    }

    /// <summary>
    /// Delivers the next membership record of <paramref name="other"/> to <paramref name="node"/>, or the latest one if
    /// <paramref name="isLast"/> is set.
    /// </summary>
    public void DeliverRecord(LawNode node, LawNode other, bool isLast, int choice)
    {
        var peer = node.Peers[other.Address];
        var known = other.Records[peer.RecordIndex];
        peer.RecordIndex = isLast ? other.Records.Count - 1 : Math.Min(peer.RecordIndex + 1, other.Records.Count - 1);
        var received = other.Records[peer.RecordIndex];
        if (node.Set.Replicas.HasVisibilityChanges && peer.State is LawPeerState.Down or LawPeerState.Removed)
            world.RecordCoverage(LawCoverage.InterruptedVisibilityChange);
        node.CompleteBatch();
        if (known.Node != received.Node && known.Node.Incarnation.ProcessId != received.Node.Incarnation.ProcessId)
        {
            foreach (var replica in node.Set.Replicas.Ids.Where(replica => replica.Node == known.Node))
            {
                node.Reader.Supersede(replica);
            }

            node.Set.Replicas.NodeRemoved(known.Node, LeaveReason.NodeDown, world.Now);
            node.Set.Replicas.NodeUp(received);
            peer.State = LawPeerState.Up;
            world.RecordCoverage(LawCoverage.Restart);
            return;
        }

        switch (peer.State)
        {
            case LawPeerState.Removed:
                node.Set.Replicas.NodeUp(received);
                node.RecordAutomaticRemovals(RemovalCause.Replaced);
                peer.State = node.Set.Replicas.AwaitingTarget(received.Node) is null ? LawPeerState.Up : LawPeerState.Returning;
                return;
            case LawPeerState.Down:
                ApplyRecordChange(node, known, received);
                node.Set.Replicas.NodeReturned(received);
                node.RecordAutomaticRemovals(RemovalCause.Replaced);
                peer.State = LawPeerState.Returning;
                if (choice % 3 == 0)
                {
                    Show(node, other, choice);
                }

                return;
            default:
                ApplyRecordChange(node, known, received);
                return;
        }
    }

    /// <summary>
    /// Shows a returned node, either once its data has arrived or at once. The node may be down again by now.
    /// </summary>
    public void Show(LawNode node, LawNode other, int choice)
    {
        var peer = node.Peers[other.Address];
        var record = other.Records[peer.RecordIndex];
        var replica = record.ReplicaOf(LawWorld.Shard);
        if ((choice & 1) == 0)
        {
            node.Set.Replicas.ShowWhenCaughtUp(replica, world.HistoryOf(replica).Version);
        }
        else if (node.Set.Replicas.Ids.LastOrDefault(stored => stored.Node == record.Node) is { } latest)
        {
            // Shows the known presences without catching up, although some of them may have ended.
            node.Set.Replicas.ShowWhenCaughtUp(latest, context: 0);
        }

        node.RecordAutomaticRemovals(RemovalCause.Replaced);
        if (peer.State == LawPeerState.Returning)
        {
            peer.State = LawPeerState.Up;
            RecordVisibilityBatchCoverage(
                node.Set.Serve(replica, new PullPosition(0, 0, 0), int.MaxValue).Sum(part => part.Entries.Length)
            );
            world.RecordCoverage(LawCoverage.Show);
        }
    }

    public void AdvanceVisibilityChanges(LawNode node)
    {
        node.Set.Replicas.AdvanceVisibilityChanges(world.Now);
        node.RecordAutomaticRemovals(RemovalCause.Replaced);
        node.CompleteBatch();
    }

    private void ApplyRecordChange(
        LawNode node,
        PresenceTracker.Protocol.Membership.NodeRecord known,
        PresenceTracker.Protocol.Membership.NodeRecord received
    )
    {
        if (known.Node != received.Node)
        {
            node.Set.Replicas.NodeRenamed(known.Node, received);
            world.RecordCoverage(LawCoverage.RaisedIncarnation);
        }
        else if (known != received)
        {
            node.Set.Replicas.EpochRaised(received.Node, received.Epochs[0]);
            world.RecordCoverage(LawCoverage.Epoch);
        }

        node.RecordAutomaticRemovals(RemovalCause.Replaced);
    }

    private void RecordVisibilityBatchCoverage(int entries) =>
        world.RecordCoverage(
            (entries - world.Options.VisibilityChangesPerBatch) switch
            {
                -1 => LawCoverage.VisibilityBatchUnder,
                0 => LawCoverage.VisibilityBatchAt,
                1 => LawCoverage.VisibilityBatchOver,
                _ => LawCoverage.None,
            }
        );
}
