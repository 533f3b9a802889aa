namespace PresenceTracker.Protocol.Messages;

/// <summary>The limits of the delivery of messages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record DeliveryOptions
{
    /// <summary>
    /// The most bytes in one message. Default 40 MiB plus room for its header. Release 0.2 drops a message above 16 MiB.
    /// </summary>
    public int MessageBytesMax { get; init; } = (40 * 1024 * 1024) + (64 * 1024);

    /// <summary>
    /// The most bytes of messages, or their parts, in one frame. Default 60,000, which keeps the frame and its envelope below 64 KiB.
    /// </summary>
    public int FrameBytesMax { get; init; } = 60_000;

    /// <summary>
    /// The limit on bytes in flight to a peer. These bytes delay the failure detector's probes on the same connection. Default 256 KiB, as
    /// for presence replication: 20 ms at 100 Mbit/s.
    /// </summary>
    public int WindowBytesMax { get; init; } = 256 * 1024;

    /// <summary>
    /// Senders must wait when more bytes than this are queued for a peer. Default 4 MiB (our choice): one second on a busy link.
    /// </summary>
    public int QueueBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// Sends are rejected once this many bytes are queued for a peer, including those of waiting senders. Default 64 MiB (our choice).
    /// </summary>
    public int WaitingBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>Peers must wait when more received bytes than this are still unhandled. Default 4 MiB (our choice).</summary>
    public int BacklogBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// How long the backlog may stay full. After that, a reader that has read nothing for this long is skipped, so that it does not delay
    /// messages for other readers. Default 2 s (our choice).
    /// </summary>
    public TimeSpan ReadWaitMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How often the core sends pending acknowledgements and checks for overdue ones. Default 250 ms, as for presence replication.
    /// </summary>
    public TimeSpan TickInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long a group join or search waits for silent peers. Default 1 s: the longest that a client should wait for a join.
    /// </summary>
    public TimeSpan JoinWaitMax { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// After this many unanswered queries in a row, senders stop waiting for a peer, whatever the membership says. Default 3, one per
    /// <see cref="SilenceMax"/>.
    /// </summary>
    public int SilentAsksMax { get; init; } = 3;

    /// <summary>
    /// After this many unanswered queries to a peer that is not suspected, the link to it counts as broken, and its messages are dropped.
    /// Default 5, one per <see cref="SilenceMax"/>: about as long as it takes to mark a failed node down.
    /// </summary>
    public int BrokenLinkAsks { get; init; } = 5;

    /// <summary>
    /// How long a stopping node waits for its messages to be acknowledged. Default 3 s, which fits into the 5 s of a phase of Akka.NET's
    /// coordinated shutdown.
    /// </summary>
    public TimeSpan DrainWaitMax { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>How long a caller waits for the peers at a barrier. Default 4 s, because a moving client waits for 5 s.</summary>
    public TimeSpan BarrierWaitMax { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// How long a peer may stay silent before the core asks what it has received. Default 1 s: longer than any response takes when
    /// nothing is lost.
    /// </summary>
    public TimeSpan SilenceMax { get; init; } = TimeSpan.FromSeconds(1);
}
