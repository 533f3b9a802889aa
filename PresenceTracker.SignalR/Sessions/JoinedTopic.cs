using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>A connection's presence in a topic, what it receives from that topic, and its delayed update.</summary>
internal sealed class JoinedTopic(ITopicFollower follower, string? key, string? @ref, Meta meta)
{
    // This many updates in quick succession are authorized at once, so that their caller learns of a rejection.
    private const int UpdateChecksBurst = 10;

    // Null if no update has been published since the join.
    private long? _updatedAt;
    private TokenBucket? _updateChecks;
    private bool _hasListened;

    /// <summary>Sends the topic's list or counts to the connection.</summary>
    public ITopicFollower Follower { get; set; } = follower;

    /// <summary>
    /// The user who joined with the key. The presence remains theirs even if a later token of the client identifies no user.
    /// </summary>
    public PresenceCaller? JoinedBy { get; init; }

    /// <summary>Whether the server tracked the presence, so that the client can neither change it nor read the topic through it.</summary>
    public bool IsServerTracked { get; init; }

    /// <summary>Whether the client itself was authorized to join, which includes the right to read.</summary>
    public bool HasClientJoined { get; set; }

    /// <summary>Whether other code, such as a moderator's, has removed the presence. A resumed connection must not restore it.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>Whether the authorizer has made the presence invisible.</summary>
    public bool IsInvisible { get; set; }

    /// <summary>Null if the connection only watches.</summary>
    public string? Key { get; } = key;

    /// <summary>The ref of the published presence; null if the connection only watches.</summary>
    public string? Ref { get; set; } = @ref;

    /// <summary>The published meta.</summary>
    public Meta Meta { get; private set; } = meta;

    /// <summary>The client's last authorized meta, without the application's fields.</summary>
    public Meta ClientMeta { get; set; } = Meta.Empty;

    /// <summary>An authorized meta that waits for the end of the update interval.</summary>
    public Meta? PendingMeta { get; set; }

    /// <summary>A later meta of the client, which the authorizer has not seen yet.</summary>
    public Meta? UncheckedMeta { get; set; }

    public bool IsUpdateScheduled { get; set; }

    /// <returns>Zero or less if an update can be published now.</returns>
    public TimeSpan UntilNextUpdate(TimeSpan interval, TimeProvider time) =>
        _updatedAt is { } updatedAt ? interval - time.GetElapsedTime(updatedAt) : TimeSpan.Zero;

    /// <summary>Whether an update may call the authorizer now. After a burst, one per interval may.</summary>
    public bool TryTakeUpdateCheck(TimeSpan interval, TimeProvider time) =>
        interval == TimeSpan.Zero
        || (_updateChecks ??= new TokenBucket(UpdateChecksBurst, 1 / interval.TotalSeconds)).TryTake(time.GetElapsedTime(0));

    /// <summary>
    /// Returns true once per join. The first listen is exempt from the call rate limit, because the join was already counted.
    /// </summary>
    public bool TryTakeFirstListen() => !_hasListened && (_hasListened = true);

    public void OnUpdatePublished(string @ref, Meta meta, TimeProvider time) =>
        (Ref, Meta, _updatedAt, PendingMeta) = (@ref, meta, time.GetTimestamp(), null);

    public void CancelUpdate() => PendingMeta = UncheckedMeta = null;
}
