using System.IO.Hashing;
using System.Text;

namespace PresenceTracker.Protocol.Node;

/// <summary>
/// The presences of this node by owner, as the shards last reported them. Used to end presences with their owners and to restore a crashed
/// shard.
/// </summary>
internal sealed class OwnedPresences(int shardCount)
{
    // A slot holds all presences of one owner in one shard: usually a single presence, otherwise a MultiSlot. The table reads owner and
    // shard from the presence, so nothing is stored twice. The key is the owner's id, because a lease may be renewed with a different
    // duration. There may be millions of presences, so a presence is wrapped in an OwnedPresence only if it needs extra state.
    private readonly LookupSet<object> _places = new(new PlaceComparer());

    public bool Has(string owner) => Enumerable.Range(0, shardCount).Any(shard => At(new Place(owner, shard)) is not null);

    /// <summary>
    /// Returns the presences in the order in which the shard tracked or updated them. Some are temporary wrappers, so changes to them may
    /// be lost.
    /// </summary>
    public List<OwnedPresence> OfShard(int shard) =>
        _places.Sorted(place => PlaceOf(place).Shard == shard ? AllIn(place).Select(Owned) : [], owned => Order(owned.Presence));

    public List<PresenceId> Of(string owner, int shard) =>
        At(new Place(owner, shard)) is { } place ? [.. AllIn(place).Select(known => PresenceOf(known).Id)] : [];

    public List<PresenceId> Of(string owner) => [.. Enumerable.Range(0, shardCount).SelectMany(shard => Of(owner, shard))];

    /// <summary>Adds or replaces a presence, and discards its extra state.</summary>
    public void Put(Presence presence)
    {
        // Usually the owner has no presence yet, so one lookup is enough.
        if (_places.Add(presence))
            return;

        var place = At(PlaceOf(presence));
        Store(place, Find(place, (presence.Topic, presence.Key)), presence);
    }

    /// <summary>Adds or replaces a presence, and keeps its extra state.</summary>
    /// <param name="actor">See <see cref="OwnedPresence.Actor"/>.</param>
    public OwnedPresence Put(Presence presence, object? actor)
    {
        var place = At(PlaceOf(presence));
        var known = Find(place, (presence.Topic, presence.Key));
        if (known is OwnedPresence owned)
        {
            owned.Presence = presence;
            return owned;
        }

        owned = new OwnedPresence(presence, actor);
        Store(place, known, owned);
        return owned;
    }

    /// <summary>Replaces the presence with its new version, if it is still stored.</summary>
    public void Update(Presence presence)
    {
        var place = At(PlaceOf(presence));
        switch (Find(place, (presence.Topic, presence.Key)))
        {
            case OwnedPresence owned:
                owned.Presence = presence;
                break;
            case { } known:
                Store(place, known, presence);
                break;
        }
    }

    /// <summary>
    /// Returns the presence with its extra state. The presence must exist. Changes to the extra state last until
    /// <see cref="Put(Presence)"/> or <see cref="Remove"/>.
    /// </summary>
    public OwnedPresence Get(PresenceId id)
    {
        var place = At(PlaceOf(id));
        var known = Find(place, (id.Topic, id.Key))!;
        var owned = Owned(known);
        Store(place, known, owned);
        return owned;
    }

    /// <returns>Null if the presence was not stored or had no extra state.</returns>
    public OwnedPresence? Remove(PresenceId id)
    {
        var place = At(PlaceOf(id));
        var known = Find(place, (id.Topic, id.Key));
        if (known is not null && !(place is Several several && several.All.Remove(known) && several.All.Count > 0))
        {
            _places.Remove(place!);
        }

        return known as OwnedPresence;
    }

    private static object? Find(object? place, (string Topic, string Key) name) =>
        place switch
        {
            null => null,
            Several several => several.All.TryGet(name, out var known) ? known : null,
            _ => PresenceOf(place) is var presence && presence.Topic == name.Topic && presence.Key == name.Key ? place : null,
        };

    private static List<object> AllIn(object place) =>
        place is Several several ? several.All.Sorted<object, (int, ulong)>(known => [known], known => Order(PresenceOf(known))) : [place];

    private static (int Epoch, ulong Dot) Order(Presence presence) => (presence.Replica.Epoch, presence.Dot);

    private static Presence PresenceOf(object known) => known as Presence ?? ((OwnedPresence)known).Presence;

    private static OwnedPresence Owned(object known) => known as OwnedPresence ?? new OwnedPresence((Presence)known, actor: null);

    private static Place PlaceOf(object place) => place is Several several ? several.Place : PlaceOf(PresenceOf(place));

    private static Place PlaceOf(Presence presence) => new(presence.OwnerUtf8, presence.Replica.Shard);

    private Place PlaceOf(PresenceId id) => new(id.Owner, StableHash.ShardOf(id.Topic, shardCount));

    private object? At(Place place) => _places.TryGet(place, out var found) ? found : null;

    /// <param name="known">The existing entry with the same topic and key; null if there is none.</param>
    private void Store(object? place, object? known, object entry)
    {
        if (ReferenceEquals(known, entry))
        {
            return;
        }

        if (place is Several several)
        {
            if (known is not null)
                several.All.Remove(known);
            several.All.Add(entry);
            return;
        }

        if (place is not null)
            _places.Remove(place);
        _places.Add(place is null || known is not null ? entry : new Several(place, entry));
    }

    private readonly record struct Place(ReadOnlyMemory<byte> Owner, int Shard)
    {
        public Place(string owner, int shard)
            : this(Encoding.UTF8.GetBytes(owner), shard) { }
    }

    private sealed class Several
    {
        public Several(object first, object second)
        {
            var (owner, shard) = PlaceOf(first);
            Place = new Place(owner.ToArray(), shard);
            All.Add(first);
            All.Add(second);
        }

        public Place Place { get; }

        public LookupSet<object> All { get; } = new(new KnownComparer());
    }

    /// <summary>Compares the entries of one slot by topic and key.</summary>
    private sealed class KnownComparer : IEqualityComparer<object>, IAlternateEqualityComparer<(string Topic, string Key), object>
    {
        public new bool Equals(object? left, object? right) =>
            ReferenceEquals(left, right)
            || (left is not null && right is not null && PresenceOf(left) is var presence && Equals((presence.Topic, presence.Key), right));

        public bool Equals((string Topic, string Key) name, object known) => Find(known, name) is not null;

        public int GetHashCode(object known) => PresenceOf(known) is var presence ? HashOf(presence.Topic, presence.KeyHash) : 0;

        public int GetHashCode((string Topic, string Key) name) => HashOf(name.Topic, StringComparer.Ordinal.GetHashCode(name.Key));

        public object Create((string Topic, string Key) name) =>
            throw new NotSupportedException("A presence cannot be created from only a topic and a key.");

        private static int HashOf(string topic, int keyHash) => unchecked((StringComparer.Ordinal.GetHashCode(topic) * 31) + keyHash);
    }

    private sealed class PlaceComparer : IEqualityComparer<object>, IAlternateEqualityComparer<Place, object>
    {
        // The seed differs in each process, so an attacker cannot choose owner names that collide.
        private static readonly long Seed = (long)StringComparer.Ordinal.GetHashCode(nameof(Place)) << 32;

        public new bool Equals(object? left, object? right) =>
            ReferenceEquals(left, right) || (left is not null && right is not null && Equals(PlaceOf(left), right));

        public bool Equals(Place place, object other) =>
            PlaceOf(other) is var (owner, shard) && place.Shard == shard && place.Owner.Span.SequenceEqual(owner.Span);

        public int GetHashCode(object place) => GetHashCode(PlaceOf(place));

        public int GetHashCode(Place place) => (int)XxHash3.HashToUInt64(place.Owner.Span, Seed + place.Shard);

        public object Create(Place place) => throw new NotSupportedException("An entry cannot be created for an owner without a presence.");
    }
}

/// <summary>A presence with extra state. Its owner is an actor, a lease or a broken connection.</summary>
/// <param name="actor">The watched actor that owns the presence; null for other owners.</param>
internal sealed class OwnedPresence(Presence presence, object? actor)
{
    public object? Actor { get; } = actor;

    public Presence Presence { get; set; } = presence;

    /// <summary>
    /// The leases that expire at the same time as this lease; null if the owner is not a lease. <see cref="DeadlineIndex"/> is its index
    /// in that list.
    /// </summary>
    public LeaseDeadline? Deadline { get; set; }

    public int DeadlineIndex { get; set; }

    /// <summary>The connection broke, and the presence is held for its leave grace.</summary>
    public bool IsDisconnected { get; set; }

    /// <summary>The owner is gone, and the shard has been told to end the presence.</summary>
    public bool IsEnding { get; set; }

    /// <summary>When the lease was last renewed, by the clock of this node.</summary>
    public MonotonicTime RenewedAt { get; set; }
}
