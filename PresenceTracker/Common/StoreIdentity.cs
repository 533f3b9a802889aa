namespace PresenceTracker;

/// <summary>Lets the SQLite and PostgreSQL stores reject data that has another schema version or another cluster's name.</summary>
internal static class StoreIdentity
{
    /// <param name="store">The name of the file or database.</param>
    public static void Validate(string store, (long Version, string Cluster) found, (long Version, string Cluster) expected)
    {
        if (found.Version != expected.Version)
        {
            throw new InvalidStoreException(
                $"The store {store} has schema version {found.Version}, but this release supports version {expected.Version}. "
                    + "Upgrade PresenceTracker, or restore an earlier backup."
            );
        }

        if (found.Cluster != expected.Cluster)
        {
            throw new InvalidStoreException(
                $"The store {store} belongs to the cluster '{found.Cluster}', but this node is in the cluster '{expected.Cluster}'. "
                    + "Use another store, or correct presence.cluster-name."
            );
        }
    }
}
