namespace PresenceTracker;

/// <summary>The fixed timeouts of a graceful shutdown, in the order of its steps.</summary>
/// <remarks>
/// The application sets the timeouts of the drain and of the lease handover. The state machines that deliver the last messages and events
/// have their limits in <c>DeliveryOptions</c> and <c>ReportingOptions</c>.
/// </remarks>
internal static class ShutdownTimeouts
{
    /// <summary>
    /// How long clients are moved to other nodes, unless the application sets <c>DrainTimeout</c>. <c>docker stop</c> kills a process after
    /// 10 s, and the application's hosted services stop only after the drain.
    /// </summary>
    public static readonly TimeSpan DefaultDrain = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The part of the host's shutdown timeout that the drain must not use. The node needs it to close its server, hand over its events and
    /// deliver its last messages.
    /// </summary>
    public static readonly TimeSpan ReservedAfterDrain = TimeSpan.FromSeconds(6);

    /// <summary>How long the remaining hub connections get to close gracefully.</summary>
    public static readonly TimeSpan HubClose = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long the node waits for the web server to stop before it withdraws its presences. A long request can delay the server for 30 s,
    /// and other nodes must not list this node's users for that long.
    /// </summary>
    public static readonly TimeSpan ServerClose = TimeSpan.FromSeconds(1);

    /// <summary>How long a reader of presences can continue after the withdrawal, so that one that waits for a change finishes.</summary>
    public static readonly TimeSpan ReadGrace = TimeSpan.FromSeconds(3);

    /// <summary>How long the node waits for a call of the host's <c>StopAsync</c>. This is the host's default shutdown timeout.</summary>
    public static readonly TimeSpan HostStopCall = TimeSpan.FromSeconds(30);

    /// <summary>How long a leaving node waits for its last writes to the store.</summary>
    public static readonly TimeSpan StoreClose = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long a reader of a stopped node waits for the host to cancel it, before it fails. This is bounded, because the host may be
    /// waiting for the request that is reading.
    /// </summary>
    public static readonly TimeSpan ReaderCancellation = TimeSpan.FromSeconds(2);

    /// <summary>How long <see cref="Environment.Exit"/> is delayed so that the node can leave the cluster.</summary>
    public static readonly TimeSpan LeaveOnExit = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a program without a generic host can clean up after a signal has stopped its node. This fits into the 10 s that
    /// <c>docker stop</c> allows.
    /// </summary>
    public static readonly TimeSpan CleanupBeforeExit = TimeSpan.FromSeconds(5);
}
