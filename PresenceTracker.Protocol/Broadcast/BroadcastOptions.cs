namespace PresenceTracker.Protocol.Broadcast;

/// <summary>The options of the broadcast, Plumtree (Leitão, Pereira, Rodrigues, SRDS 2007).</summary>
/// <remarks>
/// Payloads travel along a tree of eager links. The other (lazy) links only announce their ids, and a node that misses a payload requests
/// it from an announcer (a graft). Periodic state summaries (digests) repair the rest. iroh and partisan are other implementations.
/// </remarks>
internal sealed record BroadcastOptions
{
    /// <summary>
    /// The most announcements in one message. With addresses of 255 bytes they are 60 KB, below the limit of 64 KB for any message.
    /// </summary>
    public const int AnnouncementsMax = 200;

    /// <summary>The longest wait for an announced payload. Several such waits must fit into the time for which payloads are kept.</summary>
    public static readonly TimeSpan GraftTimeoutMax = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long announcements are batched (our choice; iroh 5 ms, partisan 1 s). From ten changes a second, announcements
    /// begin to share messages. A payload that an eager link lost is repaired within half a second on a LAN.
    /// </summary>
    public static readonly TimeSpan AnnounceInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The minimum time that a node waits for an announced payload before it requests it, and for the response before it asks the next
    /// announcer (our choice; iroh 80 and 40 ms). It must exceed a round trip on a LAN, or two announcers answer. If
    /// payloads take longer, the node waits longer, up to <see cref="GraftTimeoutMax"/>.
    /// </summary>
    public static readonly TimeSpan GraftTimeout = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// By how many hops a lazy link must be shorter to replace the eager link. Default 7: the paper's value for many senders. With less,
    /// senders in different places keep reshaping the tree (measured with 15 senders on links of 10 ms: each payload arrives 1.5 times with
    /// 3, and 1.02 times with 7).
    /// </summary>
    public int OptimizationThreshold { get; init; } = 7;

    /// <summary>Bytes of one payload. Default 60 KB: below the limit of 64 KB for any message, with room for the rest.</summary>
    public int PayloadBytesMax { get; init; } = 60 * 1024;

    /// <summary>How many payloads are kept at most. By default only <see cref="StoredBytesMax"/> limits their number.</summary>
    public int StoredMax { get; init; } = int.MaxValue;

    /// <summary>
    /// The memory for the payloads that are kept for neighbors that request them, in bytes. The latest payload is kept even if it is
    /// larger. Default 16 MiB (our choice): enough to cover <see cref="GraftTimeoutMax"/> at 50,000 changes a second. The digests repair
    /// payloads that are no longer kept.
    /// </summary>
    public int StoredBytesMax { get; init; } = 16 * 1024 * 1024;

    /// <summary>How long payloads are kept (our choice; iroh 30 s): far longer than it takes to ask all announcers of one.</summary>
    public static readonly TimeSpan StoredFor = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How many origins (nodes that start broadcasts) a node tracks, at 200 bytes each. For each origin it remembers which of the last
    /// <see cref="SequenceWindow.Width"/> broadcasts have arrived. Default 10,000. Beyond that it forgets the least recently seen origin,
    /// and would deliver a late duplicate from that origin again.
    /// </summary>
    public int OriginsMax { get; init; } = 10_000;

    /// <summary>
    /// How many announced but missing broadcasts a node waits for. Default 4,096 (our choice). The node ignores announcements of further
    /// broadcasts, and the digests repair those.
    /// </summary>
    public int MissingMax { get; init; } = 4_096;

    /// <exception cref="ArgumentOutOfRangeException">Names the first option that is out of its range.</exception>
    internal void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(OptimizationThreshold, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(PayloadBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(StoredMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(StoredBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(OriginsMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MissingMax, 1);
    }
}
