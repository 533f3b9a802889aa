namespace PresenceTracker.Protocol.Leases;

/// <summary>Limits on requests (batches of calls) to renew or end leases, which are presences that expire unless renewed.</summary>
internal sealed record LeaseOptions
{
    public const int DefaultRecordsMax = 100_000;

    /// <summary>How many commands a node keeps for its peers, and how many it remembers as applied. Each takes about 300 bytes.</summary>
    public int RecordsMax { get; init; } = DefaultRecordsMax;

    /// <summary>
    /// How long the node that holds a lease has to answer. Default 1 s: a backend should wait no longer for one renewal, and a healthy node
    /// always answers within that time, which is one period of the failure detector (SWIM).
    /// </summary>
    public TimeSpan AnswerWait { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The most requests of local callers that may wait for an answer at once. Default 1,024. Our guess is that a node cannot serve more in
    /// the second that an answer may take.
    /// </summary>
    public int OutstandingMax { get; init; } = 1_024;

    /// <summary>The most requests of other nodes that may wait for local shards. Default 1,280: more than one peer sends.</summary>
    public int ServingMax { get; init; } = 1_280;

    /// <summary>The most calls in one message. Default 1,000: one batch of a shard. The answers stay far below 64 KB.</summary>
    public int CallsMax { get; init; } = 1_000;

    /// <summary>The most bytes of calls in one message. Default 60,000, which keeps the message and its envelope below 64 KB.</summary>
    public int MessageBytesMax { get; init; } = 60_000;
}
