namespace PresenceTracker.Protocol.Replication;

/// <summary>The options of one shard's replication core.</summary>
/// <remarks>An epoch is one run of a shard. A shard that crashes restarts in the next epoch.</remarks>
internal sealed record ReplicationOptions
{
    /// <summary>The limits of the presence set.</summary>
    public PresenceSetOptions Set { get; init; } = new();

    /// <summary>
    /// How long the shard batches its own operations during a burst before it sends them. With <see cref="DeltasPerSecondMax"/>, this
    /// applies only while they exceed the shard's share of it, or two fifths of that with three or more peers. Default 5 ms: far below
    /// what a person notices.
    /// </summary>
    public TimeSpan FlushWindow { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// How many deltas (messages with changes) per second all nodes together aim to stay within, by batching; null for the fixed
    /// <see cref="FlushWindow"/>. Each shard gets an equal share, but at least an eighth. Broadcast deltas get two fifths of it, because
    /// nodes forward them. Default 5,000 (our choice): 100 writing nodes then batch for 400 ms at most, and up to four nodes never for
    /// longer than 5 ms.
    /// </summary>
    public int? DeltasPerSecondMax { get; init; } = 5_000;

    /// <summary>
    /// How long to wait for a node that is reachable again to report its latest operation. The request is then retried, also through other
    /// nodes. The node's presences are listed only after catching up to that operation. Default 1 s: one SWIM period.
    /// </summary>
    public TimeSpan ShowReturnedAfter { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a new epoch may catch up with its peers after it has restored its local presences. Meanwhile readers keep the state that
    /// the crashed epoch published, and writes wait. Default 2 s, because a lost request for missing changes is retried after 1 s.
    /// </summary>
    public TimeSpan RebuildMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How many operations of callers may wait for a restarted shard to recover. The shard rejects any more. Default 10,000: that is 5,000
    /// a second for <see cref="RebuildMax"/>, and at most 40 MB with metas of 4 KB.
    /// </summary>
    public int WaitingOperationsMax { get; init; } = 10_000;

    /// <summary>How many waiting operations the shard executes per batch. Default 1,000: the largest batch of one caller.</summary>
    public int WaitingOperationsPerBatch { get; init; } = 1_000;

    /// <summary>
    /// How many ended leases the shard remembers, to notify nodes that were unreachable. The default of 1,024 is an estimate. It takes 0.2
    /// MB with names of usual length, and covers 80 s at 100 ends a second on a node with 8 shards.
    /// </summary>
    public int EndedLeasesMax { get; init; } = 1_024;

    /// <summary>The same while a peer is lost, because that may have adopted every lease of this node.</summary>
    public int EndedLeasesInPartitionMax { get; init; } = 16_384;

    /// <summary>How long the shard remembers a lease end. Default 1 day: as long as another node's copy can last.</summary>
    public TimeSpan EndedLeasesKeptFor { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The most parts in the response to one pull (a peer's request for missing changes). Default 4: that many chunks of 64 KB each may be
    /// outstanding.
    /// </summary>
    public int PullPartsMax { get; init; } = 4;
}

/// <summary>The limits of one shard's presence set.</summary>
internal sealed record PresenceSetOptions
{
    /// <summary>
    /// The cluster's shard count. A peer's message is malformed if it names a topic of another shard. Default null: a standalone set, which
    /// accepts any topic.
    /// </summary>
    public int? ShardCount { get; init; }

    /// <summary>
    /// The most bytes that the operation logs of all replicas take together. Above this limit, the longest log drops its older half, and
    /// peers that are further behind than that catch up from snapshot chunks. Default 1 MiB: 43,000 operations without reason texts,
    /// which is minutes of activity in a busy shard.
    /// </summary>
    public int OperationLogBytesMax { get; init; } = 1024 * 1024;

    /// <summary>
    /// The most bytes in one message. Default 60,000: with its envelope the message stays below 64 KB, which is half of Akka.Remote's
    /// frame.
    /// </summary>
    public int MessageBytesMax { get; init; } = 60_000;

    /// <summary>
    /// How many entries are shown or hidden per batch when a node fails or returns. Default 1,000: about a millisecond of work.
    /// </summary>
    public int VisibilityChangesPerBatch { get; init; } = 1_000;
}
