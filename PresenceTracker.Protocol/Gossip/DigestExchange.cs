namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Handles the messages of a digest round, in which two nodes compare their state: one root hash over all contexts, then a hash per shard
/// and bucket, then the contexts of the unequal buckets. Equal states cost one hash and its response, whatever their size.
/// </summary>
/// <remarks>
/// Follows the version-vector digests of scuttlebutt reconciliation (van Renesse et al., 2008). Deviation: hashes come before the contexts.
/// The absence of a replica from a digest means nothing, because only the membership removes replicas.
/// A context is the sequence number up to which a node has applied all operations of a replica (one shard of one node). A node is synced
/// once it has caught up with the cluster after its start.
/// </remarks>
internal sealed class DigestExchange(GossipState state, PullTable pulls, SyncRule sync, DigestRounds rounds)
{
    // Three tries fit into a round, even when messages are lost. The next round finds what they missed.
    private const int RetriesMax = 2;

    // A request is retried only if it has at most this many hashes or contexts (an estimated 15 KB), since its response has about as
    // many. Larger requests wait for the next round.
    private const int RetryableSizeMax = 256;

    public void OnRoot(Peer peer, GossipMessage.DigestRoot message, MonotonicTime now, List<GossipEffect> effects)
    {
        peer.IsSynced = message.Synced;
        peer.RootReceivedAt = now;
        peer.Receipts.OnAckRequested(message.LastPush, effects);
        if (message.Root == state.Contexts.Root)
        {
            peer.PendingRequest = null;
            SendEqual(peer, toSynced: message.Synced, effects);
            Compare(peer, OwnGrid(), [], now);
            return;
        }

        // An unequal root hash does not indicate a loss yet. When presences change all the time, a root hash often crosses a push (a
        // message with new changes) in flight.
        rounds.OnActivity(now, effects);
        AwaitContexts(peer, message, SendBucketHashes(peer, now, effects), now, effects);
    }

    public void OnEqual(Peer peer, GossipMessage.DigestEqual message, MonotonicTime now)
    {
        peer.IsSynced = message.Synced;
        // Ignore a response that was meant for an earlier process at this address.
        if (!sync.IsSynced && (message.ToSynced || !sync.HasSentRoot(message.Root)))
            return;

        peer.PendingRequest = null;
        Compare(peer, OwnGrid(), [], now);
    }

    /// <returns>False if the message is invalid. Nothing changes in that case.</returns>
    public bool OnBuckets(Peer peer, GossipMessage.DigestBuckets message, MonotonicTime now, List<GossipEffect> effects)
    {
        if (
            BucketGrid.FromPeer(state.Options.ShardCount, message.BucketsPerShard) is not { } theirs
            || message.Hashes.Length != theirs.Count
        )
        {
            return false;
        }

        peer.IsSynced = message.Synced;

        var (grid, unequal) = CompareHashes(message, theirs);
        if (unequal.Count == 0)
        {
            // The states have become equal since the peer sent its hashes. Notify it, so that it stops retrying.
            peer.PendingRequest = null;
            SendEqual(peer, toSynced: message.Synced, effects);
        }
        else
        {
            rounds.OnPossibleLoss(now, effects);
            AwaitContexts(peer, message, RequestContexts(peer, message, grid, unequal, now, effects), now, effects);
        }

        Compare(peer, grid, unequal, now);
        return true;
    }

    /// <returns>False if the message is invalid. Nothing changes in that case.</returns>
    public bool OnContexts(Peer peer, GossipMessage.DigestContexts message, MonotonicTime now, List<GossipEffect> effects)
    {
        if (
            BucketGrid.FromPeer(state.Options.ShardCount, message.BucketsPerShard) is not { } grid
            || !AreAscending(message.Buckets, grid.Count)
        )
        {
            return false;
        }

        peer.IsSynced = message.Synced;
        peer.DigestTimeout.OnResponse(message.AnswerTo, now);
        peer.PendingRequest = null;
        foreach (var (replica, context) in message.Contexts)
        {
            OnPeerContext(peer, replica, context, now, effects);
        }

        if (message.Reply)
        {
            rounds.OnPossibleLoss(now, effects);
            SendContexts(peer, grid, message.Buckets, first: 0, request: null, message.Question, effects);
        }

        Read(peer, grid, message, now, effects);
        return true;
    }

    /// <summary>The peer's contexts have not arrived in time. Retries the request if the difference still exists.</summary>
    public void OnTimeout(Peer peer, GossipTimer.DigestOverdue timer, MonotonicTime now, List<GossipEffect> effects)
    {
        if (peer.PendingRequest is not { } request || request.Token != timer.Token)
        {
            return;
        }

        if (request.Retries == RetriesMax)
        {
            rounds.OnPossibleLoss(now, effects);
            peer.PendingRequest = null;
            return;
        }

        if (!KeepsUp(peer, now) || !TryResend(peer, request.Difference, now, effects))
        {
            peer.PendingRequest = null;
            return;
        }

        request.Retries++;
        ScheduleTimeout(peer, request, effects);
    }

    private bool TryResend(Peer peer, GossipMessage difference, MonotonicTime now, List<GossipEffect> effects)
    {
        if (difference is not GossipMessage.DigestBuckets buckets)
        {
            return ((GossipMessage.DigestRoot)difference).Root != state.Contexts.Root && SendBucketHashes(peer, now, effects) > 0;
        }

        var (grid, unequal) = CompareHashes(buckets, new BucketGrid(state.Options.ShardCount, buckets.BucketsPerShard));
        return unequal.Count > 0 && RequestContexts(peer, buckets, grid, unequal, now, effects) > 0;
    }

    /// <summary>Schedules retries for a request with a small response, so that a lost message does not hide a known difference.</summary>
    private void AwaitContexts(Peer peer, GossipMessage difference, int size, MonotonicTime now, List<GossipEffect> effects)
    {
        if (size > RetryableSizeMax || !KeepsUp(peer, now))
        {
            return;
        }

        if (peer.PendingRequest is { } request && request.Difference.GetType() == difference.GetType())
        {
            request.Difference = difference;
            return;
        }

        peer.PendingRequest = new DigestRequest(state.Tokens.Next(), difference);
        ScheduleTimeout(peer, peer.PendingRequest, effects);
    }

    // A blocked peer is behind with acknowledging pushes. Retrying a request to it would only fill the send buffers.
    private static bool KeepsUp(Peer peer, MonotonicTime now) => !peer.IsSuspect && !peer.Window.IsBlocked(now);

    private static void ScheduleTimeout(Peer peer, DigestRequest request, List<GossipEffect> effects) =>
        effects.Add(
            new GossipEffect.ScheduleTimer(new GossipTimer.DigestOverdue(peer.Id, request.Token), peer.DigestTimeout.After(request.Retries))
        );

    /// <returns>The number of hashes sent.</returns>
    private int SendBucketHashes(Peer peer, MonotonicTime now, List<GossipEffect> effects)
    {
        var grid = OwnGrid();
        sync.RecordSentRoot(state.Contexts.Root);
        Send(
            peer,
            new GossipMessage.DigestBuckets(
                grid.BucketsPerShard,
                [.. state.Contexts.BucketHashes(grid)],
                sync.IsSynced,
                StartRequest(peer, now)
            ),
            effects
        );
        return grid.Count;
    }

    /// <returns>The number of contexts sent.</returns>
    private int RequestContexts(
        Peer peer,
        GossipMessage.DigestBuckets message,
        BucketGrid grid,
        List<int> unequal,
        MonotonicTime now,
        List<GossipEffect> effects
    ) => SendContexts(peer, grid, unequal, state.Prng.Next(unequal.Count), StartRequest(peer, now), message.Question, effects);

    private ulong StartRequest(Peer peer, MonotonicTime now)
    {
        var request = state.Tokens.Next();
        peer.DigestTimeout.OnRequest(request, now);
        return request;
    }

    private (BucketGrid Grid, List<int> Unequal) CompareHashes(GossipMessage.DigestBuckets message, BucketGrid theirs)
    {
        // A peer that knows few nodes has few buckets. The finer grid splits each unequal bucket into several, so that each fits into a
        // message.
        var mine = state.Contexts.BucketHashes(theirs);
        var grid = theirs.FinerOf(OwnGrid());
        return (grid, [.. Enumerable.Range(0, grid.Count).Where(IsUnequal)]);

        bool IsUnequal(int bucket)
        {
            var coarse = theirs.Coarsen(bucket, grid);
            return mine[coarse] != message.Hashes[coarse];
        }
    }

    private void OnPeerContext(Peer peer, ReplicaId replica, ulong context, MonotonicTime now, List<GossipEffect> effects)
    {
        if (!state.Self.Owns(replica))
        {
            pulls.Offer(replica, peer.Id, context, now, effects);
            if (state.Contexts.PositionOf(replica) is null && state.Peers.Get(replica.Node) is not null)
            {
                effects.Add(new GossipEffect.UnknownReplicaSeen(replica));
            }
        }
        else if (!state.Contexts.IsPlausible(replica, context))
        {
            effects.Add(new GossipEffect.ReportViolation(GossipViolation.OwnReplica, peer.Id));
        }
    }

    private BucketGrid OwnGrid() => BucketGrid.For(state.Options.ShardCount, state.Peers.Count + 1);

    private void Compare(Peer peer, BucketGrid grid, List<int> unequal, MonotonicTime now)
    {
        if (peer.Reading is { } reading)
        {
            reading.Compare(grid, unequal, peer.IsSynced == true);
            Finish(peer, reading, now);
        }
    }

    private void Read(Peer peer, BucketGrid grid, GossipMessage.DigestContexts message, MonotonicTime now, List<GossipEffect> effects)
    {
        if (peer.Reading is not { } reading || !reading.Read(grid, message.Buckets, message.Contexts, message.Synced))
        {
            return;
        }

        Finish(peer, reading, now);
        if (!message.Reply && reading.Unread.Count > 0)
        {
            // One message did not hold all contexts of the peer. This node asks for the rest immediately, and does not wait for the next
            // round.
            SendContexts(peer, grid, [.. reading.Unread], first: 0, StartRequest(peer, now), answerTo: 0, effects);
        }
    }

    private void Finish(Peer peer, DigestReading reading, MonotonicTime now)
    {
        if (!reading.IsComplete)
        {
            return;
        }

        // A peer that is not synced is still catching up itself, so its contexts do not show how far this node must catch up. This node
        // reads them again until the peer is synced.
        var isTarget = reading.WasSynced && !sync.IsSynced;
        peer.Reading = isTarget || sync.IsSynced ? null : new DigestReading();
        if (isTarget)
        {
            sync.PeerRead(peer, reading.Contexts, now);
        }
    }

    private int SendContexts(
        Peer peer,
        BucketGrid grid,
        IReadOnlyList<int> wanted,
        int first,
        ulong? request,
        ulong answerTo,
        List<GossipEffect> effects
    )
    {
        var page = DigestPage.Take(state.Contexts, grid, wanted, first, state.Options.DigestBytesMax);
        Send(
            peer,
            new GossipMessage.DigestContexts(
                grid.BucketsPerShard,
                page.Buckets,
                page.Contexts,
                request is not null,
                sync.IsSynced,
                request ?? 0,
                answerTo
            ),
            effects
        );
        return page.Contexts.Length;
    }

    private void SendEqual(Peer peer, bool toSynced, List<GossipEffect> effects) =>
        Send(peer, new GossipMessage.DigestEqual(sync.IsSynced, toSynced, toSynced ? 0 : state.Contexts.Root), effects);

    private static void Send(Peer peer, GossipMessage message, List<GossipEffect> effects) =>
        effects.Add(new GossipEffect.SendMessage(peer.Id, message));

    private static bool AreAscending(ImmutableArray<int> buckets, int count)
    {
        var previous = -1;
        foreach (var bucket in buckets)
        {
            if (bucket <= previous || bucket >= count)
            {
                return false;
            }

            previous = bucket;
        }

        return true;
    }
}
