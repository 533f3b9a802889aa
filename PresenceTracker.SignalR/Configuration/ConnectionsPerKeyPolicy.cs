namespace PresenceTracker;

/// <summary>What happens when a connection joins under a key that has reached <c>ConnectionsPerKeyMax</c>.</summary>
public enum ConnectionsPerKeyPolicy
{
    /// <summary>
    /// The join waits one second for another connection to close, and is then rejected with <see cref="PresenceErrorCode.LimitExceeded"/>.
    /// </summary>
    RejectNewest = 0,

    /// <summary>The join succeeds, and the key's oldest connection is closed with <see cref="PresenceErrorCode.Replaced"/>.</summary>
    /// <remarks>
    /// <para>A session begins at a connection's first join under the key. Later joins, updates and reconnects with the same client ID do
    /// not make it newer. It counts while it is connected and present in a topic, even invisibly. Watchers, sessions in their leave grace
    /// and leases do not count. On a starting node, the first join waits for the cluster's state.</para>
    /// <para>The old session ends after one second. With a limit of one, it ends once the new one has joined all of its topics.</para>
    /// <para>Of two simultaneous logins, exactly one survives, even if the nodes' clocks differ. The wall clocks decide only if a network
    /// partition begins before the nodes have seen each other's logins.</para>
    /// </remarks>
    CloseOldest = 1,
}
