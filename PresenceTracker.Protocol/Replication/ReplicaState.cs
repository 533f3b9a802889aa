namespace PresenceTracker.Protocol.Replication;

/// <summary>This node's copy of a replica: the live presences (entries) that one run of one shard on one node writes.</summary>
/// <remarks>
/// The writer numbers its operations. A version is the state after one of them, and an entry's dot is the number that last wrote it. A
/// message describes a range of dots as they were at some version, and <c>Known</c> records those ranges. A copy catches up in two stages:
/// - Settled: messages have described every dot up to <c>LatestVersion</c>, so every entry that is live at that version is stored. Before
///   that, an updated presence can be missing: a message showed that its old dot is gone, and the one with its new dot has not arrived.
/// - Caught up: all operations up to <c>LatestVersion</c> are applied, so no outdated entry remains. <c>Context</c> is how far they are.
/// </remarks>
internal sealed class ReplicaState(ReplicaId id, LogBudget budget, bool isShown)
{
    private readonly LookupSet<Presence> _byId = new(PresenceIdentity.Comparer);

    // Caches the last inserted presence, because its writer looks it up next.
    private Presence? _last;

    public ReplicaId Id { get; } = id;

    /// <summary>Change them only with <see cref="Insert"/> and <see cref="Remove"/>, which also index them by id.</summary>
    public EntriesByDot Entries { get; } = new();

    public KnownRanges Known { get; } = new();

    public OperationLog Log { get; } = new(budget);

    /// <summary>Removed entries that, during a catch-up, may still turn out to have been updated.</summary>
    public Departures Departures { get; } = new();

    public Visibility Visibility { get; } = new(isShown);

    /// <summary>
    /// The presences of this replica's node that were in their leave grace when that node became reachable again. If one is still in its
    /// grace after the replica has caught up and is visible to readers, it left while the node was unreachable.
    /// </summary>
    public ImmutableArray<Presence> InLeaveGraceAtReturn { get; set; } = [];

    /// <summary>
    /// Presences that have left but stay listed until readers see all of this replica's entries, which may include the same user's new
    /// connection. All replicas of a process share one list.
    /// </summary>
    public List<(Presence Presence, LeaveReason Reason, string? Text)> Leaving { get; init; } = [];

    /// <summary>The highest version of the replica that any message has named.</summary>
    public ulong LatestVersion { get; set; }

    /// <summary>The latest version at which the copy was settled. A missing dot up to here is gone, and no message restores it.</summary>
    public ulong SettledAt { get; set; }

    public ulong Context => Known.Context;

    public bool IsCaughtUp => Context >= LatestVersion;

    public bool IsSettled => Known.ContiguousTo >= LatestVersion;

    /// <summary>Whether each entry live at that version is stored, or its later update or removal was applied. False for null.</summary>
    public bool HasAllSince(ulong? version) => Context >= version && IsSettled;

    public Presence? Get(PresenceId id) =>
        _last is not null && PresenceIdentity.Comparer.Equals(id, _last) ? _last
        : _byId.TryGet(id, out var presence) ? presence
        : null;

    public Presence? Get(Presence sameId) => _byId.TryGet(sameId, out var presence) ? presence : null;

    public Presence? Get(ulong dot) => Entries.Get(dot);

    /// <summary>The presence with this id that the replica shows to readers. During a catch-up, its entry may be gone already.</summary>
    public Presence? GetShown(PresenceId id) => Get(id) is { } entry && Visibility.IsShown(entry.Dot) ? entry : Departures.GetShown(id);

    public void Insert(Presence presence)
    {
        if (!Entries.Add(presence) || !_byId.Add(presence))
        {
            throw new InvariantViolationException($"The replica already contains the dot or the id of {presence}.");
        }

        _last = presence;
    }

    public void Remove(Presence presence)
    {
        if (!Entries.Remove(presence.Dot) || !_byId.Remove(presence))
        {
            throw new InvariantViolationException($"The replica does not contain {presence}.");
        }

        if (_last?.Dot == presence.Dot)
            _last = null;
    }
}
