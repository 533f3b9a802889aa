using PresenceTracker.Owners;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker;

// Invisible presences. They are stored apart from the others, and only the methods in this file read them.
public sealed partial class Tracker
{
    /// <summary>
    /// Tracks a key in a topic so that it appears offline. If the owner already tracks the key there, the presence becomes invisible and
    /// gets the meta.
    /// </summary>
    /// <remarks>
    /// An invisible presence is absent from lists, counts, subscriptions, event handlers and last-seen times on every node. Use
    /// <see cref="ListInvisible"/> to read it. Updates, untracking, the leave grace, kicks and bans apply as usual. Renew a lease with
    /// this method too, because another track method would list it visibly if it has expired or its node has failed.
    /// </remarks>
    /// <inheritdoc cref="TrackOrUpdateAsync(string, string, Owner, Meta?, TimeSpan?, CancellationToken)"/>
    public Task<TrackResult> TrackInvisibleAsync(
        string topic,
        string key,
        Owner owner,
        Meta? meta = null,
        TimeSpan? leaveGrace = null,
        CancellationToken cancellationToken = default
    ) => TrackAsync(topic, key, owner, meta ?? Meta.Empty, leaveGrace, orUpdate: true, cancellationToken, isInvisible: true);

    /// <inheritdoc cref="TrackInvisibleAsync(string, string, Owner, Meta?, TimeSpan?, CancellationToken)"/>
    /// <exception cref="InvalidMetaException">The value does not serialize to a JSON object that is a valid meta.</exception>
    public Task<TrackResult> TrackInvisibleAsync<TMeta>(
        string topic,
        string key,
        Owner owner,
        TMeta meta,
        TimeSpan? leaveGrace = null,
        CancellationToken cancellationToken = default
    ) => TrackAsync(topic, key, owner, meta, leaveGrace, orUpdate: true, cancellationToken, isInvisible: true);

    /// <summary>
    /// Makes a presence invisible or visible, and keeps its meta. Subscribers see a leave with <see cref="LeaveReason.Untracked"/>, or a
    /// join with a new join time.
    /// </summary>
    /// <remarks>A lease is changed and renewed on whichever node holds it. Other presences can only be changed on their own node.</remarks>
    /// <returns><see cref="TrackStatus.Updated"/>, <see cref="TrackStatus.Unchanged"/> or <see cref="TrackStatus.NotTracked"/>.</returns>
    /// <exception cref="ArgumentException">The owner is a lease from <see cref="Owner.Of"/>, whose duration is unknown.</exception>
    /// <inheritdoc cref="UntrackAsync(string, string, Owner, CancellationToken)" path="/exception"/>
    public async Task<TrackResult> SetInvisibleAsync(
        string topic,
        string key,
        Owner owner,
        bool isInvisible,
        CancellationToken cancellationToken = default
    )
    {
        var id = _check.Id(topic, key, owner);
        if (owner is not Owner.LeaseOwner)
        {
            var change = new WriteOperation.SetInvisible(id, _runtime.Refs.Next(), isInvisible, Clock.GetUtcNow().ToUnixTimeSeconds());
            return await _shards.WriteAsync(change, cancellationToken).ConfigureAwait(false);
        }

        var lease = (Owner.LeaseOwner)owner;
        if (lease.IsFromPresence)
        {
            // Tracking rejects such an owner.
            return GetAllByKey(topic, key, id.Owner) is []
                ? NotTracked
                : await TrackAsync(topic, key, owner, cancellationToken: cancellationToken).ConfigureAwait(false);
        }

        var renew = new WriteOperation.Renew(id, _runtime.Refs.Next(), Meta: null, Lease: lease.Duration)
        {
            IsInvisible = isInvisible,
            Since = Clock.GetUtcNow().ToUnixTimeSeconds(),
        };
        var result = await _leases.WriteAsync(renew, cancellationToken).ConfigureAwait(false);
        return result.Status switch
        {
            TrackStatus.AlreadyTracked => result with { Status = TrackStatus.Unchanged },
            TrackStatus.Tracked => result with { Status = TrackStatus.Updated },
            _ => result,
        };
    }

    /// <summary>Returns an immutable snapshot of the invisible presences in a topic. O(1).</summary>
    public TopicView ListInvisible(string topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return _runtime.ViewPairOf(topic).Invisible.Topic(topic);
    }

    /// <summary>Like <see cref="Topics"/>, but returns only the invisible presences, for each topic that has any.</summary>
    /// <param name="after">For paging: the last topic of the previous page.</param>
    public IReadOnlyList<TopicView> InvisibleTopics(string prefix = "", string? after = null, int limit = int.MaxValue) =>
        _invisibleView.Topics(prefix, after, limit);

    /// <summary>Returns the invisible presences of a key in all topics.</summary>
    public IReadOnlyList<Presence> GetInvisibleByKey(string key) =>
        [.. _invisibleView.TopicsOf(key).SelectMany(topic => ListInvisible(topic).GetByKey(key))];

    /// <summary>Returns a key's visible and invisible presences in all topics. Never show the result to a client.</summary>
    internal List<Presence> GetAllByKey(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return [.. _runtime.ViewPairs.SelectMany(pair => pair.GetByKey(topic: null, key))];
    }

    /// <summary>Returns a key's visible and invisible presences in a topic. Never show the result to a client.</summary>
    /// <param name="owner">Null for all owners. Pass it instead of filtering, because a shared key can have thousands of presences.</param>
    internal List<Presence> GetAllByKey(string topic, string key, string? owner = null)
    {
        ArgumentNullException.ThrowIfNull(topic);
        ArgumentNullException.ThrowIfNull(key);
        return _runtime.ViewPairOf(topic).GetByKey(topic, key, owner);
    }

    /// <summary>Like <see cref="GetAllByKey(string)"/>, but without a copy: one list for each topic and visibility that has any.</summary>
    /// <param name="topic">Null for all topics.</param>
    internal List<KeyPresences> ListsOf(string key, string? topic = null) =>
        topic is null
            ? [.. _runtime.ViewPairs.SelectMany(pair => pair.ListsOf(topic: null, key))]
            : _runtime.ViewPairOf(topic).ListsOf(topic, key);

    /// <summary>Tracks or updates one presence, with the visibility that the request specifies.</summary>
    internal Task<TrackResult> TrackOrUpdateAsync(TrackRequest request, CancellationToken cancellationToken = default)
    {
        var (topic, key, owner, meta, leaveGrace) = request;
        return TrackAsync(
            topic,
            key,
            owner,
            meta,
            leaveGrace,
            orUpdate: !request.KeepsMeta,
            cancellationToken,
            request.IsInvisible,
            request.Attempt,
            request.CanFailOver,
            request.Place
        );
    }
}
