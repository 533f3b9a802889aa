namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// Handles a digest round, in which two nodes compare their contexts, so that each can pull what it lacks. A context is the sequence number
/// up to which a node has applied all operations of a replica (one shard of one node). A grid divides the contexts into buckets. The steps:
/// A sends a root hash over all contexts. B answers <c>DigestEqual</c>, or a hash per bucket. A sends its contexts of the unequal buckets,
/// with <c>Reply</c> set, which asks for B's. B sends those. Each side waits for the other's contexts in <c>Peer.PendingRequest</c>, and
/// retries a small request. <c>Question</c> and <c>AnswerTo</c> pair a request with its response, so that response times can be measured.
/// </summary>
/// <remarks>
/// Follows the version-vector digests of scuttlebutt reconciliation (van Renesse et al., 2008). Deviation: hashes come before the contexts.
/// The absence of a replica from a digest means nothing, because only the membership removes replicas.
/// A starting node is synced (caught up) once it has reached its target: the contexts of synced peers. It collects them in
/// <c>Peer.Reading</c>: <c>Compare</c> notes the unequal buckets, <c>Read</c> their contexts, and <c>Finish</c> adds them to the target.
/// </remarks>
internal sealed class DigestExchange(GossipState state, PushSender pushes, PullTable pulls, SyncRule sync, DigestRounds rounds)
{
    // Three tries fit into a round, even when messages are lost. The next round finds what they missed.
    private const int RetriesMax = 2;

    // A request is retried only if it has at most this many hashes or contexts (an estimated 15 KB), since its response has about as
    // many. Larger requests wait for the next round.
    private const int RetryableSizeMax = 256;

    public void OnRoot(Peer peer, GossipMessage.DigestRoot message, GossipStep step)
    {
        peer.RecordSyncState(message.Synced);
        peer.RootReceivedAt = step.Now;
        peer.Receipts.OnAckRequested(message.LastPush, step);
        if (message.Root == state.Contexts.Root)
        {
            peer.PendingRequest = null;
            SendEqual(peer, toSynced: message.Synced, step);
            Compare(peer, OwnGrid(), [], step.Now);
            return;
        }

        // Not yet a sign of a loss: under steady load, a root hash often crosses a push (a message with new changes) in flight.
        rounds.OnActivity(step);
        AwaitContexts(peer, message, SendBucketHashes(peer, step), step);
    }

    public void OnEqual(Peer peer, GossipMessage.DigestEqual message, MonotonicTime now)
    {
        peer.RecordSyncState(message.Synced);
        // Ignore a response meant for an earlier process at this address: it is for a synced node, or for a hash that we never sent.
        if (!sync.IsSynced && (message.ToSynced || !sync.HasSentRoot(message.Root)))
            return;

        peer.PendingRequest = null;
        Compare(peer, OwnGrid(), [], now);
    }

    /// <returns>False if the message is invalid. Nothing changes in that case.</returns>
    public bool OnBuckets(Peer peer, GossipMessage.DigestBuckets message, GossipStep step)
    {
        if (PeerGrid(message.BucketsPerShard) is not { } theirs || message.Hashes.Length != theirs.Count)
        {
            return false;
        }

        peer.RecordSyncState(message.Synced);

        var (grid, unequal) = CompareHashes(message, theirs);
        if (unequal.Count == 0)
        {
            // The states have become equal since the peer sent its hashes. Notify it, so that it stops retrying.
            peer.PendingRequest = null;
            SendEqual(peer, toSynced: message.Synced, step);
        }
        else
        {
            OnDifference(step);
            AwaitContexts(peer, message, RequestContexts(peer, grid, unequal, message.Question, step), step);
        }

        Compare(peer, grid, unequal, step.Now);
        return true;
    }

    /// <returns>False if the message is invalid. Nothing changes in that case.</returns>
    public bool OnContexts(Peer peer, GossipMessage.DigestContexts message, GossipStep step)
    {
        if (PeerGrid(message.BucketsPerShard) is not { } grid || !AreAscending(message.Buckets, grid.Count))
        {
            return false;
        }

        peer.RecordSyncState(message.Synced);
        peer.DigestTimeout.OnResponse(message.AnswerTo, step.Now);
        peer.PendingRequest = null;
        foreach (var (replica, context) in message.Contexts)
        {
            OnPeerContext(peer, replica, context, step);
        }

        if (message.Reply)
        {
            OnDifference(step);
            step.Send(peer.Id, PageOf(grid, message.Buckets, first: 0, step) with { AnswerTo = message.Question });
        }

        sync.ContextsReceived(message, step.Now);
        Read(peer, grid, message, step);
        return true;
    }

    /// <summary>The peer's contexts have not arrived in time. Retries the request if the difference still exists.</summary>
    public void OnTimeout(Peer peer, GossipTimer.DigestOverdue timer, GossipStep step)
    {
        if (peer.PendingRequest is not { } request || request.Token != timer.Token)
        {
            return;
        }

        if (request.Retries == RetriesMax)
        {
            rounds.OnPossibleLoss(step);
        }
        else if (KeepsUp(peer, step.Now) && TryResend(peer, request.Difference, step))
        {
            AwaitResponse(peer, request with { Retries = request.Retries + 1 }, step);
            return;
        }

        peer.PendingRequest = null;
    }

    private bool TryResend(Peer peer, GossipMessage difference, GossipStep step)
    {
        if (difference is not GossipMessage.DigestBuckets buckets)
        {
            return ((GossipMessage.DigestRoot)difference).Root != state.Contexts.Root && SendBucketHashes(peer, step) > 0;
        }

        var (grid, unequal) = CompareHashes(buckets, new BucketGrid(state.Options.ShardCount, buckets.BucketsPerShard));
        return unequal.Count > 0 && RequestContexts(peer, grid, unequal, buckets.Question, step) > 0;
    }

    /// <summary>Schedules retries for a request with a small response, so that a lost message does not hide a known difference.</summary>
    private void AwaitContexts(Peer peer, GossipMessage difference, int size, GossipStep step)
    {
        if (size > RetryableSizeMax || !KeepsUp(peer, step.Now))
        {
            return;
        }

        if (peer.PendingRequest is { } request && request.Difference.GetType() == difference.GetType())
        {
            peer.PendingRequest = request with { Difference = difference };
            return;
        }

        AwaitResponse(peer, new DigestRequest(state.Tokens.Next(), difference), step);
    }

    // A blocked peer is behind with acknowledging pushes. Retrying a request to it would only fill the send buffers.
    private static bool KeepsUp(Peer peer, MonotonicTime now) => !peer.IsSuspect && !peer.Window.IsBlocked(now);

    private static void AwaitResponse(Peer peer, DigestRequest request, GossipStep step)
    {
        peer.PendingRequest = request;
        step.Schedule(new GossipTimer.DigestOverdue(peer.Id, request.Token), peer.DigestTimeout.After(request.Retries));
    }

    /// <returns>The number of hashes sent.</returns>
    private int SendBucketHashes(Peer peer, GossipStep step)
    {
        var grid = OwnGrid();
        sync.RecordSentRoot(state.Contexts.Root);
        ImmutableArray<ulong> hashes = [.. state.Contexts.BucketHashes(grid)];
        step.Send(peer.Id, new GossipMessage.DigestBuckets(grid.BucketsPerShard, hashes, sync.IsSynced, StartRequest(peer, step.Now)));
        return grid.Count;
    }

    /// <param name="first">The index of the wanted bucket to begin with; null for a random one.</param>
    /// <returns>The number of contexts sent.</returns>
    private int RequestContexts(Peer peer, BucketGrid grid, List<int> wanted, ulong answerTo, GossipStep step, int? first = null)
    {
        var page = PageOf(grid, wanted, first ?? state.Prng.Next(wanted.Count), step);
        step.Send(peer.Id, page with { Reply = true, Question = StartRequest(peer, step.Now), AnswerTo = answerTo });
        return page.Contexts.Length;
    }

    private GossipMessage.DigestContexts PageOf(BucketGrid grid, IReadOnlyList<int> buckets, int first, GossipStep step)
    {
        // The contexts count the deltas that wait for the next frame. Unless those arrive first, the peer would pull them.
        pushes.Flush(step);
        return DigestPage.Of(state, grid, buckets, first, sync.IsSynced);
    }

    // While pushes flow, digests always differ. Only a change that has to be pulled is then a sign of a loss.
    private void OnDifference(GossipStep step)
    {
        if (!state.InFlight.ExplainsDifference(step.Now))
            rounds.OnPossibleLoss(step);
    }

    private ulong StartRequest(Peer peer, MonotonicTime now)
    {
        var request = state.Tokens.Next();
        peer.DigestTimeout.OnRequest(request, now);
        return request;
    }

    private (BucketGrid Grid, List<int> Unequal) CompareHashes(GossipMessage.DigestBuckets message, BucketGrid theirs)
    {
        // A peer that knows few nodes has few, large buckets. The finer grid splits each unequal one into parts that fit into a message.
        var mine = state.Contexts.BucketHashes(theirs);
        var grid = theirs.FinerOf(OwnGrid());
        return (grid, [.. Enumerable.Range(0, grid.Count).Where(IsUnequal)]);

        bool IsUnequal(int bucket)
        {
            var coarse = theirs.Coarsen(bucket, grid);
            return mine[coarse] != message.Hashes[coarse];
        }
    }

    private void OnPeerContext(Peer peer, ReplicaId replica, ulong context, GossipStep step)
    {
        if (!state.Owns(replica))
        {
            if (
                context > state.Contexts.PositionOf(replica)?.Context
                && !state.InFlight.Covers(replica, context, peer, state.Peers.Get(replica.Node), step.Now)
            )
            {
                rounds.OnPossibleLoss(step);
                pulls.Offer(replica, peer.Id, context, step);
            }

            if (state.Contexts.PositionOf(replica) is null && state.Peers.Get(replica.Node) is not null)
            {
                step.Emit(new GossipEffect.UnknownReplicaSeen(replica));
            }
        }
        else if (!state.Contexts.IsPlausible(replica, context))
        {
            step.Report(GossipViolation.OwnReplica, peer.Id);
        }
    }

    private BucketGrid? PeerGrid(int bucketsPerShard) => BucketGrid.FromPeer(state.Options.ShardCount, bucketsPerShard);

    private BucketGrid OwnGrid() => BucketGrid.For(state.Options.ShardCount, state.Peers.Count + 1);

    private void Compare(Peer peer, BucketGrid grid, List<int> unequal, MonotonicTime now)
    {
        if (peer.Reading is { } reading)
        {
            reading.Compare(grid, unequal, peer.SyncState == PeerSyncState.Synced);
            Finish(peer, reading, now);
        }
    }

    private void Read(Peer peer, BucketGrid grid, GossipMessage.DigestContexts message, GossipStep step)
    {
        if (peer.Reading is not { } reading || !reading.Read(grid, message.Buckets, message.Contexts, message.Synced))
        {
            return;
        }

        Finish(peer, reading, step.Now);
        if (!message.Reply && reading.Unread.Count > 0)
        {
            // The peer's contexts did not fit into one message. Request the rest now, without waiting for the next round.
            RequestContexts(peer, grid, [.. reading.Unread], answerTo: 0, step, first: 0);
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

    private void SendEqual(Peer peer, bool toSynced, GossipStep step) =>
        step.Send(peer.Id, new GossipMessage.DigestEqual(sync.IsSynced, toSynced, toSynced ? 0 : state.Contexts.Root));

    private static bool AreAscending(ImmutableArray<int> buckets, int count) =>
        buckets.All(bucket => bucket >= 0 && bucket < count) && buckets.Zip(buckets.Skip(1)).All(pair => pair.First < pair.Second);
}
