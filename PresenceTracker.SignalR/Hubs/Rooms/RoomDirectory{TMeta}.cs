using System.Text;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.UserTracking;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// The rooms of one hub on this node: their names, their rules, and a <see cref="MemberList{TMeta}"/> for each one that has a local member.
/// Which connection is in which room is kept by the connections' sessions. Thread-safe.
/// </summary>
internal sealed class RoomDirectory<TMeta>(
    Type hub,
    IGroupManager groups,
    HubRoomOptions<TMeta> options,
    TopicFeeds feeds,
    IServiceProvider services,
    ILogger logger
) : IRoomRules
{
    private readonly SharedByKey<string, MemberList<TMeta>> _lists = new();
    private readonly UserTrackingLog _log = new(logger, hub.Name, feeds.Tracker.SystemClock);
    private long _lastMembership;

    public Type Hub => hub;

    public IGroupManager Groups => groups;

    public Tracker Tracker => feeds.Tracker;

    public string TopicOf(string? room) => options.TopicPrefix + room;

    /// <exception cref="PresenceException">The name is blank, too long or reserved.</exception>
    public void CheckName(string? room)
    {
        if (string.IsNullOrWhiteSpace(room))
            throw Refusal.Invalid("The room name is empty. Pass a name such as 'lobby'.").ToException();
        if (room is Tracker.BansTopic or Tracker.HandlersTopic || TopicOf(room) is Tracker.BansTopic or Tracker.HandlersTopic)
            throw new PresenceRefusedException($"The room name '{room}' is reserved. Choose another.", PresenceErrorCode.ReservedName);

        var bytesMax = Tracker.Settings.TopicBytesMax - Encoding.UTF8.GetByteCount(options.TopicPrefix);
        if (Encoding.UTF8.GetByteCount(room) is var bytes && bytes > bytesMax)
            throw new LimitExceededException("room name", $"{bytes} bytes", $"at most {bytesMax} bytes", "presence.limits.topic");
        Tracker.Settings.CheckTopic(TopicOf(room));
    }

    public RoomMember<TMeta>[] List(string room)
    {
        ArgumentNullException.ThrowIfNull(room);
        return MembersOf(room, Tracker.List(TopicOf(room)));
    }

    public RoomMember<TMeta>[] MembersOf(string room, TopicView topic)
    {
        var list = _lists.Acquire(room, () => NewList(room));
        try
        {
            return list.MembersOf(topic);
        }
        finally
        {
            Release(list);
        }
    }

    /// <summary>Creates what a connection has in a room. It does nothing until its presence is written.</summary>
    public async Task<ITopicFollower> OpenAsync(HubClient client, string room, string key, CancellationToken token)
    {
        // The place of a member follows from those of the others, so a node that has just started must first receive them.
        await Tracker.Lifecycle.Synced.WaitAsync(token).ConfigureAwait(false);
        var feed = options.OnChanged is null ? null : await feeds.AcquireAsync(TopicOf(room)).ConfigureAwait(false);
        var list = _lists.Acquire(room, () => NewList(room));
        var membership = new RoomMembership<TMeta>(this, list, client, key) { Number = Interlocked.Increment(ref _lastMembership) };
        if (feed is not null)
            membership.Callbacks = new RoomSubscriber<TMeta>(feed, client, services, _log, membership, options.OnChanged!);
        return membership;
    }

    public void Release(MemberList<TMeta> list) => _lists.Release(list.Name, list);

    public void CheckMeta(Meta meta)
    {
        Tracker.Settings.CheckMeta(MemberOrder.Longest.AddTo(meta));
        if (!Tracker.WithJsonOptions(meta).TryAs<TMeta>(out _))
        {
            throw new PresenceRefusedException(
                $"The meta cannot be deserialized as {typeof(TMeta).Name}. Check that System.Text.Json can construct that type, "
                    + "and that the fields which the authorizer adds match its properties.",
                PresenceErrorCode.InvalidMeta
            );
        }
    }

    // A connection ID never comes back, so there is nothing to wait for.
    public TimeSpan? LeaveGraceOf(SubscriptionSpec spec) =>
        options.MemberPerConnection || spec.Key == spec.Owner!.ConnectionId ? TimeSpan.Zero : null;

    public Meta OnWriting(Attempt attempt) =>
        ((RoomMembership<TMeta>)(attempt.Preparation?.List ?? attempt.Before!.List!)).OnWriting(attempt.Answer);

    private MemberList<TMeta> NewList(string room) => new(room, TopicOf(room), options.MemberPerConnection);
}
