namespace PresenceTracker;

/// <summary>
/// Keeps bans and last-seen times across restarts. Implement it to use a database other than SQLite or PostgreSQL. All times are UTC
/// ticks, as in <see cref="DateTimeOffset.UtcTicks"/>.
/// </summary>
/// <remarks>
/// A store is one more replica: writes can be repeated, concurrent and out of order, so each row is merged atomically and never simply
/// overwritten. Keys are compared exactly, and can contain any character, including NUL. Methods must be thread-safe. The node logs their
/// exceptions and retries, so a message must not contain a password.
/// </remarks>
public interface ITrackerStore
{
    /// <summary>
    /// Whether all nodes use the same database. If so, a node writes the last-seen times of its own users. If not, it writes all of them.
    /// </summary>
    bool IsShared { get; }

    /// <summary>Creates or validates the schema. A node calls this at startup, and again after each failure.</summary>
    /// <exception cref="InvalidStoreException">The data is damaged, has a newer schema, or belongs to another cluster.</exception>
    Task OpenAsync(string clusterName, CancellationToken cancellationToken);

    /// <summary>Returns the rows whose <see cref="StoredBan.Stamp"/> or <see cref="StoredBan.KeepUntil"/> is at or after a time.</summary>
    Task<IReadOnlyList<StoredBan>> ReadBansAsync(long since, CancellationToken cancellationToken);

    /// <summary>
    /// Merges rows durably. For each key and topic, the greater <c>(Stamp, Until, UnstampedUntil, Reason)</c> wins, and gets the greater
    /// <c>KeepUntil</c> of the two rows.
    /// </summary>
    /// <param name="bans">At most one row for each key and topic.</param>
    /// <returns>The rows that the store now has for those keys and topics.</returns>
    Task<IReadOnlyList<StoredBan>> MergeBansAsync(IReadOnlyList<StoredBan> bans, CancellationToken cancellationToken);

    /// <summary>Returns the rows of those keys that have one. An online row's time is raised to its node's heartbeat.</summary>
    Task<IReadOnlyList<StoredLastSeen>> ReadLastSeenAsync(IReadOnlyList<string> keys, CancellationToken cancellationToken);

    /// <summary>
    /// Returns up to <paramref name="count"/> offline rows with the highest ranks, and as many online rows with the latest heartbeats.
    /// Times are as in <see cref="ReadLastSeenAsync"/>.
    /// </summary>
    Task<IReadOnlyList<StoredLastSeen>> ReadRecentLastSeenAsync(int count, CancellationToken cancellationToken);

    /// <summary>
    /// Merges rows and raises the node's heartbeat, in one transaction. A row replaces the stored one if it has a greater
    /// <c>(Rank, At == 0, At)</c>, so that a forgotten time wins a tie, or if the stored row is online on this node.
    /// </summary>
    /// <param name="node">The writing process; never 0. Store it with each online row.</param>
    /// <param name="heartbeat">A time at which all keys stored as online on this node were online. It dates them after a crash.</param>
    /// <param name="rows">At most one row for each key. Can be empty.</param>
    Task MergeLastSeenAsync(long node, long heartbeat, IReadOnlyList<StoredLastSeen> rows, CancellationToken cancellationToken);

    /// <summary>Deletes one batch of the bans, last-seen rows and heartbeats whose times are all before the given time.</summary>
    /// <returns>Whether more may remain.</returns>
    Task<bool> DeleteExpiredAsync(long before, CancellationToken cancellationToken);

    /// <summary>Releases connections when the node stops. The store can be opened again.</summary>
    Task CloseAsync();
}

/// <summary>The latest ban or unban of a key in an <see cref="ITrackerStore"/>. Times are UTC ticks.</summary>
/// <param name="Topic">Null for all topics, which differs from an empty string. At most 4 KiB of UTF-8.</param>
/// <param name="Stamp">When the ban or unban was made. Of two rows for one key and topic, the later one wins.</param>
/// <param name="Until">When the ban ends; 0 for an unban.</param>
/// <param name="KeepUntil">When the longest ban that this row has held would have ended. Until then, the row must cancel it.</param>
/// <param name="UnstampedUntil">A time that only earlier releases set; 0 for none. Store and return it unchanged.</param>
public sealed record StoredBan(string Key, string? Topic, long Stamp, long Until, string Reason, long KeepUntil, long UnstampedUntil);

/// <summary>The last-seen time of a key in an <see cref="ITrackerStore"/>. Times are UTC ticks.</summary>
/// <param name="Rank">
/// Orders the rows of one key: a time at which the key was certainly still listed, or at which its time was forgotten. It differs from
/// <paramref name="At"/> so that the report of the user's own node can replace a time that other nodes only inferred.
/// </param>
/// <param name="At">When the key was last seen; 0 if that time was forgotten.</param>
/// <param name="IsOnline">Whether the key was online on the node that wrote the row.</param>
public readonly record struct StoredLastSeen(string Key, long Rank, long At, bool IsOnline);
