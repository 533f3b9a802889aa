namespace PresenceTracker.Tests.Protocol.Replication.Laws;

/// <summary>
/// The reference model for property tests: a plain list of all operations of one replica. A replica is the data that one shard of one node
/// writes. A dot is the sequence number of the operation that tracked or last updated a presence.
/// </summary>
internal sealed class ReplicaHistory(ReplicaId replica)
{
    private readonly List<Written> _written = [];
    private readonly List<Removal> _removals = [];

    public ReplicaId Replica { get; } = replica;

    public ulong Version { get; private set; }

    public void Write(Presence presence)
    {
        Assert.Equal(++Version, presence.Dot);
        _written.Add(new Written(presence));
    }

    public void Replace(Presence previous, Presence presence)
    {
        Write(presence);
        End(previous, RemovalCause.Updated);
    }

    public void Remove(Presence presence, RemovalCause cause)
    {
        Version++;
        End(presence, cause);
    }

    public IEnumerable<Presence> LiveAt(ulong version) => LiveThrough(version, version);

    /// <summary>
    /// Returns the presences that were live at <paramref name="version"/> and still live at <paramref name="latestVersion"/>.
    /// </summary>
    public IEnumerable<Presence> LiveThrough(ulong version, ulong latestVersion) =>
        from written in _written
        where written.Presence.Dot <= version && written.DiedAt > latestVersion
        select written.Presence;

    public IEnumerable<Removal> RemovalsIn(ulong from, ulong to) =>
        from removal in _removals
        where removal.Sequence > @from && removal.Sequence <= to
        select removal;

    /// <summary>Whether the presence was ended, not just updated, after one dot and before another.</summary>
    public bool WasEnded(PresenceId id, ulong after, ulong before) =>
        _written.Exists(written =>
            written.Presence.Id == id
            && written.Presence.Dot >= after
            && written.DiedAt < before
            && _removals.Exists(removal => removal.Sequence == written.DiedAt && removal.Cause != RemovalCause.Updated)
        );

    private void End(Presence presence, RemovalCause cause)
    {
        _removals.Add(new Removal(Version, presence.Dot, cause));
        _written.Single(written => written.Presence.Dot == presence.Dot).DiedAt = Version;
    }

    private sealed class Written(Presence presence)
    {
        public Presence Presence { get; } = presence;

        public ulong DiedAt { get; set; } = ulong.MaxValue;
    }
}
