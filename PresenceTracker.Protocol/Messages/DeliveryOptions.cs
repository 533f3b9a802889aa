namespace PresenceTracker.Protocol.Messages;

/// <summary>The limits and timeouts for sending application messages to other nodes (peers), in acknowledged batches (frames).</summary>
internal sealed record DeliveryOptions
{
    /// <summary>The most bytes in one message. Default 40 MiB plus room for its header.</summary>
    public int MessageBytesMax { get; init; } = (40 * 1024 * 1024) + (64 * 1024);

    /// <summary>The most message bytes in one frame. Default 60,000, which keeps the frame and its envelope below 64 KiB.</summary>
    public int FrameBytesMax { get; init; } = 60_000;

    /// <summary>
    /// The limit on bytes in flight to a peer. These bytes delay the failure detector's probes on the same connection. Default 256 KiB, as
    /// for presence replication: 20 ms at 100 Mbit/s.
    /// </summary>
    public int WindowBytesMax { get; init; } = 256 * 1024;

    /// <summary>Senders wait when more bytes are queued for a peer. Default 4 MiB (our choice): one second on a busy link.</summary>
    public int QueueBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>Sends are rejected once this many bytes are queued or waiting for a peer. Default 64 MiB (our choice).</summary>
    public int WaitingBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>Peers must wait when more received bytes than this are still unhandled. Default 4 MiB (our choice).</summary>
    public int BacklogBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// How long unhandled messages may exceed <see cref="BacklogBytesMax"/>. After that, a local subscriber that has read nothing for this
    /// long is skipped, so that it does not delay messages for the others. Default 2 s (our choice).
    /// </summary>
    public TimeSpan ReadWaitMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How often to send pending acknowledgements and check for overdue ones. Default 250 ms, as for replication.</summary>
    public TimeSpan TickInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>How long joining or finding a recipient group waits for silent peers. Default 1 s: the most a client should wait.</summary>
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

    /// <summary>How long a stopping node waits for acknowledgements. Default 3 s, to fit a 5 s phase of Akka.NET's shutdown.</summary>
    public TimeSpan DrainWaitMax { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>How long to wait for all messages in transit. Default 4 s, because a client that moves to another node waits 5 s.</summary>
    public TimeSpan BarrierWaitMax { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// A peer that has been down for this long is presumed dead, and no longer fails barriers. Default 60 s (our choice): longer than most
    /// outages, and shorter than the time between deployments.
    /// </summary>
    public TimeSpan PresumedDeadAfter { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>How much later than this node another one may learn that a peer has returned. Default 10 s (our choice).</summary>
    public TimeSpan ReturnSpreadMax { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a peer may be silent before it is asked what it has received. Default 1 s: above any normal response time.
    /// </summary>
    public TimeSpan SilenceMax { get; init; } = TimeSpan.FromSeconds(1);
}
