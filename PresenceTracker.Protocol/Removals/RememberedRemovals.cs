using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Protocol.Removals;

/// <summary>
/// The removals that this node has applied. A lease can reach it afterwards, in a handover or a takeover from a node that has missed one.
/// All shards share it. Thread-safe.
/// </summary>
/// <param name="startedAt">A stamp from the start of the node.</param>
internal sealed class RememberedRemovals(LeaseStamp startedAt, int max = LeaseOptions.DefaultRecordsMax)
{
    // No topic, key or owner is empty.
    private const string Any = "";

    private readonly Lock _gate = new();
    private readonly EndedLeases _byFilter = new(max, RemovalsPart.KeptFor);

    public LeaseStamp StartedAt => startedAt;

    public void Add(RemovalFilter filter, LeaseStamp cutoff, MonotonicTime now)
    {
        lock (_gate)
            _byFilter.Add(new LeaseEnd(new PresenceId(filter.Topic ?? Any, filter.Key ?? Any, filter.Owner ?? Any), cutoff), now);
    }

    /// <summary>Returns the cutoff of the latest removal that matches the lease; the default if there is none.</summary>
    public LeaseStamp EndOf(PresenceId id, MonotonicTime now)
    {
        lock (_gate)
        {
            return _byFilter.IsEmpty ? default
                : RemovalFilter.IsReserved(id.Topic) ? In(id.Topic)
                : LeaseStamp.Max(In(id.Topic), In(Any));
        }

        LeaseStamp In(string topic) => LeaseStamp.Max(With(topic, id.Key), With(topic, Any));

        LeaseStamp With(string topic, string key) => LeaseStamp.Max(Of(topic, key, id.Owner), Of(topic, key, Any));

        LeaseStamp Of(string topic, string key, string owner) => _byFilter.EndOf(new PresenceId(topic, key, owner), now) ?? default;
    }
}
