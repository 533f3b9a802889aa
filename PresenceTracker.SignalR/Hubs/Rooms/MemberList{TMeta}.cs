using System.Collections.Concurrent;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// One room on this node. It reads the members from the versions of the room's topic, and keeps the last list that it built, so that the
/// next one deserializes only the metas that differ. Thread-safe.
/// </summary>
internal sealed class MemberList<TMeta>(string name, string topicName, bool isPerConnection, RoomSerializer<TMeta> serializer, RoomLog log)
{
    // A time further ahead is no clock error. Following it would give every later member a wrong time too.
    private static readonly TimeSpan ClockSkewMax = TimeSpan.FromDays(1);

    private readonly Lock _listGate = new();
    private readonly Lock _clockGate = new();
    private TopicView _listed = TopicView.Empty(topicName);
    private (MemberEntry Entry, RoomMember<TMeta> Member)[] _sorted = [];
    private RoomMember<TMeta>[] _members = [];
    private TopicView _scanned = TopicView.Empty(topicName);
    private long _latestJoin;

    public string Name => name;

    public string Topic => topicName;

    public bool IsPerConnection => isPerConnection;

    /// <summary>This node's connections in the room.</summary>
    public ConcurrentDictionary<RoomMembership<TMeta>, bool> Memberships => field ?? LazyInitializer.EnsureInitialized(ref field, NewSet);

    /// <summary>Null until the room's state first changes. Only the actor that publishes states uses it.</summary>
    public StateThrottle? StateChanges { get; set; }

    /// <returns>An array, because MessagePack cannot serialize every kind of list.</returns>
    public static IReadOnlyList<RoomMember<TMeta>> Without(IReadOnlyList<RoomMember<TMeta>> members, HiddenKeys hidden) =>
        hidden.IsEmpty ? members : members.Where(member => !hidden.Contains(member.Key)).ToArray();

    public MemberEntry[] EntriesOf(TopicView topic, string key) => MemberEntry.AllOf(topic.GetByKey(key), isPerConnection);

    /// <summary>
    /// Returns the listed member of a connection. If that is the connection itself, the key's other connections cost nothing.
    /// </summary>
    public MemberEntry? Find(TopicView topic, string key, string ownerId)
    {
        var presences = topic.GetByKey(key);
        var candidates = MemberEntry.IsSplit(key, isPerConnection) ? presences.OwnedBy(ownerId) : presences;
        return candidates.Count == 0 ? null : MemberEntry.AllOf(candidates, isPerConnection)[0];
    }

    /// <returns>Null if the meta has another type. Other code can track anything in the room's topic.</returns>
    public RoomMember<TMeta>? Read(MemberEntry entry)
    {
        if (serializer.TryRead(entry.Meta, out var meta))
            return new(name, entry.Id, entry.Key, meta);

        try
        {
            return entry.HasEntered ? new(name, entry.Id, entry.Key, serializer.ReadAnyVersion(entry.Meta)) : null;
        }
        catch (Exception failure)
        {
            log.Unreadable("member", name, failure);
            return null;
        }
    }

    public RoomMember<TMeta>[] MembersOf(TopicView topic)
    {
        lock (_listGate)
        {
            if (topic == _listed)
                return _members;

            var keys = topic.KeysChangedSince(_listed).ToHashSet(StringComparer.Ordinal);
            var known = _sorted.Where(pair => keys.Contains(pair.Entry.Key)).ToDictionary(pair => pair.Entry.Shown, pair => pair.Member);
            var added =
                from key in keys
                from entry in EntriesOf(topic, key)
                let member = known.GetValueOrDefault(entry.Shown) ?? Read(entry)
                where member is not null
                select (entry, member);
            _sorted = [.. _sorted.Where(pair => !keys.Contains(pair.Entry.Key)), .. added];
            Array.Sort(_sorted, static (one, other) => MemberEntry.CompareOrder(one.Entry, other.Entry));
            _listed = topic;
            return _members = Array.ConvertAll(_sorted, pair => pair.Member);
        }
    }

    /// <summary>Returns a time after that of every listed member, even if this node's clock is up to a day behind theirs.</summary>
    public long NextJoinTime(TopicView topic, DateTimeOffset now)
    {
        lock (_clockGate)
        {
            var plausibleMax = (now + ClockSkewMax).UtcTicks;
            var changed = topic.KeysChangedSince(_scanned).SelectMany(key => EntriesOf(topic, key));
            foreach (var entry in changed.Where(entry => entry.Place.JoinedAt <= plausibleMax))
                _latestJoin = Math.Max(_latestJoin, entry.Place.JoinedAt);
            _scanned = topic;
            return _latestJoin = Math.Max(_latestJoin + 1, now.UtcTicks);
        }
    }

    private static ConcurrentDictionary<RoomMembership<TMeta>, bool> NewSet() => new(concurrencyLevel: 1, capacity: 1);
}
