using System.Text;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.Protocol.Rooms;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.UserTracking;
using PresenceTracker.Subscriptions;

namespace PresenceTracker.SignalR.Hubs.Rooms;

/// <summary>
/// The rooms of one hub on this node: their names, their rules, and a <see cref="MemberList{TMeta}"/> for each one that has a local member.
/// Which connection is in which room is kept by the connections' sessions. Thread-safe.
/// </summary>
internal sealed class RoomRegistry<TMeta> : IRoomRules
{
    private readonly SharedByKey<string, MemberList<TMeta>> _lists = new();
    private readonly IServiceProvider _services;
    private readonly TopicFeeds _feeds;
    private readonly UserTrackingLog _callbackLog;
    private long _lastMembership;

    public RoomRegistry(
        Type hub,
        IGroupManager groups,
        RoomKind<TMeta> kind,
        IServiceProvider services,
        RoomLog log,
        UserTrackingLog callbackLog
    )
    {
        (Hub, Groups, Kind, _services, Log, _callbackLog) = (hub, groups, kind, services, log, callbackLog);
        _feeds = services.GetRequiredService<TopicFeeds>();
        Serializer = new(Tracker, "meta");
        Directory = new(Tracker, kind.Options, hasStates: kind.IdleTimeout is not null);
        if (kind.IdleTimeout is not null)
            Tracker.RoomStates.Changed += OnStateChanged;
    }

    public Type Hub { get; }

    public IGroupManager Groups { get; }

    public RoomKind<TMeta> Kind { get; }

    public RoomLog Log { get; }

    public RoomSerializer<TMeta> Serializer { get; }

    public RoomDirectory Directory { get; }

    public Tracker Tracker => _feeds.Tracker;

    private string Prefix => Kind.Options.TopicPrefix;

    public string TopicOf(string? room) => Prefix + room;

    public RoomValue StateOf(string topic) => Kind.IdleTimeout is null ? RoomValue.None : Tracker.RoomStates[topic];

    /// <summary>Waits until a close that has removed the room's members has discarded its state too.</summary>
    public Task WaitWhileClosingAsync(string room, CancellationToken token) =>
        Kind.IdleTimeout is null ? Task.CompletedTask : Tracker.RoomStates.Closes.WaitAsync(TopicOf(room), token);

    public CallbackRunner NewRunner(HubClient client, string topic) => new(client, topic, _services, _callbackLog);

    /// <exception cref="PresenceException">The name is blank, too long or reserved.</exception>
    public void CheckName(string? room)
    {
        if (string.IsNullOrWhiteSpace(room))
            throw Refusal.Invalid("The room name is empty. Pass a name such as 'lobby'.").ToException();
        if (room is Tracker.BansTopic or Tracker.HandlersTopic || TopicOf(room) is Tracker.BansTopic or Tracker.HandlersTopic)
            throw new PresenceRefusedException($"The room name '{room}' is reserved. Choose another.", PresenceErrorCode.ReservedName);

        var (bytes, bytesMax) = (Encoding.UTF8.GetByteCount(room), Tracker.Settings.TopicBytesMax - Encoding.UTF8.GetByteCount(Prefix));
        if (bytes > bytesMax)
            throw new LimitExceededException("room name", $"{bytes} bytes", $"at most {bytesMax} bytes", "presence.limits.topic");
        Tracker.Settings.CheckTopic(TopicOf(room));
    }

    /// <summary>Includes the updates that this node has accepted, and has yet to publish.</summary>
    public RoomMember<TMeta>[] List(string room)
    {
        ArgumentNullException.ThrowIfNull(room);

        // An update that is published between the two reads is then in the topic.
        var local = _lists.Find(room)?.Memberships.Select(entry => (Membership: entry.Key, Update: entry.Key.Deferred)) ?? [];
        var deferred = local.Where(each => each.Update is not null).OrderBy(each => each.Update!.MetaSetAt).ToList();
        var topic = Tracker.List(TopicOf(room));
        var members = MembersOf(room, topic);
        if (deferred.Count == 0)
            return members;

        Dictionary<string, RoomMember<TMeta>> updated = [];
        foreach (var (membership, update) in deferred.Where(each => each.Membership.IsLatest(each.Update, topic)))
            updated[membership.MemberId] = membership.MemberWith(update!.Answer!.Meta);
        return Array.ConvertAll(members, member => updated.GetValueOrDefault(member.Id, member));
    }

    public RoomMember<TMeta>[] MembersOf(string room, TopicView topic) => (_lists.Find(room) ?? NewList(room)).MembersOf(topic);

    /// <summary>Creates what a connection has in a room. It does nothing until its presence is written.</summary>
    public async Task<ITopicFollower> OpenAsync(HubClient client, string room, string key)
    {
        var feed = Kind.OnChanged is null ? null : await _feeds.AcquireAsync(TopicOf(room)).ConfigureAwait(false);
        var list = _lists.Acquire(room, () => NewList(room));
        var membership = new RoomMembership<TMeta>(this, list, client, key) { Number = Interlocked.Increment(ref _lastMembership) };
        if (feed is not null)
            membership.Callbacks = new RoomSubscriber<TMeta>(feed, client, this, membership);
        list.Memberships[membership] = true;
        if (Kind.IdleTimeout is not null)
            Tracker.RoomStates.Visit(list.Topic);
        return membership;
    }

    public void Release(RoomMembership<TMeta> membership)
    {
        membership.Room.Memberships.TryRemove(membership, out _);
        _lists.Release(membership.Room.Name, membership.Room);
    }

    public void CheckMeta(Meta meta)
    {
        if (!Tracker.WithJsonOptions(meta).TryAs<TMeta>(out _))
            throw Serializer.Unreadable();
    }

    // A connection ID comes back only if SignalR resumes the connection.
    public TimeSpan? LeaveGraceOf(ClientSession session, SubscriptionSpec spec) =>
        (Kind.Options.MemberPerConnection || spec.IsGuest) && !HubSocket.HasStatefulReconnect(((HubClient)session.Client).Connection)
            ? TimeSpan.Zero
            : null;

    // An invisible member has no seat, so it needs none to resume, and needs one to turn visible.
    public async ValueTask<IDisposable?> AdmitAsync(
        ClientSession session,
        Attempt attempt,
        ITopicFollower? opened,
        CancellationToken token
    ) =>
        Kind.Admit is null || attempt.Change.Next!.IsUnlisted || (attempt.Answer.IsInvisible && attempt.Call is not EnterRoomCall)
            ? null
            : await new RoomAdmission<TMeta>(this, MembershipOf(attempt, opened), session.Registry.Time)
                .RunAsync(attempt, token)
                .ConfigureAwait(false);

    public RoomPlace OnWriting(Attempt attempt) =>
        MembershipOf(attempt, attempt.Preparation?.List)
            .OnWriting(attempt.Answer, attempt.Change.Next!.MetaSetAt, isEntry: attempt.Call is EnterRoomCall);

    public async Task ReportRemovedAsync(ClientSession session, string topic, Refusal reason)
    {
        var runner = NewRunner((HubClient)session.Client, topic);
        await runner.CallAsync(Kind.Options.OnRemoved, new RoomRemoval(topic[Prefix.Length..], reason.Message)).ConfigureAwait(false);
        await runner.FlushAsync().ConfigureAwait(false);
        await runner.EndAsync().ConfigureAwait(false);
    }

    private static RoomMembership<TMeta> MembershipOf(Attempt attempt, ITopicFollower? opened) =>
        (RoomMembership<TMeta>)(opened ?? attempt.Before!.List!);

    private void OnStateChanged(string topic)
    {
        if (!topic.StartsWith(Prefix, StringComparison.Ordinal) || _lists.Find(topic[Prefix.Length..]) is not { } list)
            return;

        foreach (var (membership, _) in list.Memberships)
            membership.Callbacks?.OnStateChanged();
    }

    private MemberList<TMeta> NewList(string room) => new(room, TopicOf(room), Kind.Options.MemberPerConnection, Serializer, Log);
}
