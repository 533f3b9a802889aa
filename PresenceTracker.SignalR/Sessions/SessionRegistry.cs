using System.Collections.Concurrent;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Diagnostics;
using PresenceTracker.Handlers;
using PresenceTracker.Protocol.Removals;
using PresenceTracker.Protocol.Time;
using PresenceTracker.SignalR.Configuration;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// The sessions (connected clients, on any endpoint) of this node, by id and by user. Routes bans, kicks and reauthorizations from any node
/// to them. Also holds what all sessions share: memory limits, message delivery, metrics and logging. Thread-safe.
/// </summary>
internal sealed partial class SessionRegistry : ISessionRules, IDisposable
{
    /// <summary>Blazor tracks each topic under its own connection id, <c>sessionId#suffix</c>, so that it can be kicked alone.</summary>
    public const char OwnerSeparator = '#';

    private readonly ConcurrentDictionary<string, ClientSession> _sessions = new(StringComparer.Ordinal);

    // With the time since which each session is the user's, so that a late kick spares their next sign-in.
    private readonly Dictionary<string, Dictionary<ClientSession, LeaseStamp>> _byUser = new(StringComparer.Ordinal);

    // With the time of the loss, so that a late removal spares what began after it.
    private readonly ConcurrentDictionary<ClientSession, LeaseStamp> _withoutSocket = new();
    private readonly ILogger _logger;
    private readonly CookieRevalidation _revalidation;
    private readonly OutdatedCookies _outdatedCookies;

    public SessionRegistry(
        Tracker tracker,
        IOptions<PresenceHubOptions> options,
        ILogger<SessionRegistry> logger,
        TimeProvider? time = null,
        SignOuts? signOuts = null
    )
    {
        (Options, _logger, Time) = (options.Value, logger, time ?? tracker.SystemClock);
        Tracker = tracker;
        Budget = new SendBudget(Options.NodeQueueBytesMax, () => All.Select(session => session.Outbox), Time);
        Uploads = new EvictingPool(Options.NodeQueueBytesMax / 2);
        PolledFrames = new BytePool(Options.NodeQueueBytesMax / 4);
        Unauthenticated = new EvictingPool(Options.NodeQueueBytesMax);
        Senders = new HttpSenders(Options, Time);
        Messages = new MessageFeeds(tracker, Budget, Options);
        Background.Observe(nameof(MessageFeeds), Messages.StartAsync());
        tracker.OnMessageGap(Messages.ReportPossibleGap);
        Metrics = new SessionMetrics(tracker.Self.Address, this);
        Rejections = new RejectionLog(this, logger);
        BacklogWarning = new BacklogWarning(tracker, logger);
        Compression = new CompressionBudget(tracker, logger);
        var open = new OpenConnections(tracker, this);
        Connections = new ConnectionTracker(tracker, Options, open);
        if ((Options.ConnectionsPerKeyMax ?? Options.TopicsPerKeyMax) is not null)
            open.Start();

        tracker.Events.ConnectionPresenceEnded += OnPresenceEnded;
        tracker.Events.OnConnectionUntracked = (id, topic) => OfOwner(id)?.LeaveUntrackedRoomsAsync(topic) ?? Task.CompletedTask;
        tracker.Events.ConnectionPresenceRemoved += OnPresenceRemoved;
        tracker.Events.RemovalApplied += OnRemovalApplied;
        tracker.ConnectionRemoved += OnConnectionRemoved;
        SignOuts = signOuts;
        signOuts?.Added += name => Array.ForEach(Of(name), CloseIfSignedOut);
        _outdatedCookies = new OutdatedCookies(this, name => Of(name));
        signOuts?.VersionChanged += _outdatedCookies.OnVersionChanged;
        _revalidation = new CookieRevalidation(this, name => Of(name), logger);
        tracker.Events.UserKicked += (userId, kick) =>
            Array.ForEach(Of(userId, kick.Cutoff), session => session.Driver.Apply(core => core.Kick(userId, Kicked(kick.Reason))));
        tracker.BanChanged += OnBanned;
        tracker.Events.BanLoaded += OnBanned;
        tracker.ReauthorizationRequested += userId => Array.ForEach(Of(userId), session => session.Reauthorize());
    }

    public PresenceHubOptions Options { get; }

    public Shedding Shedding =>
        Options.HasDefaultUpdateInterval && Tracker.Protection.Latest.SheddingInterval is { Ticks: > 0 } interval
            ? new(interval, Tracker.SystemClock.GetUtcNow())
            : default;

    public TimeProvider Time { get; }

    public Tracker Tracker { get; }

    public SignOuts? SignOuts { get; }

    public BackgroundTasks Background => Tracker.Background;

    public ConnectionTracker Connections { get; }

    public SendBudget Budget { get; }

    /// <summary>The request bodies that the node buffers.</summary>
    public EvictingPool Uploads { get; }

    /// <summary>The small frames that long-polling sessions buffer in both directions, as the operating system does for a socket.</summary>
    public BytePool PolledFrames { get; }

    /// <summary>The sockets that must authenticate and have not yet.</summary>
    public EvictingPool Unauthenticated { get; }

    public HttpSenders Senders { get; }

    /// <summary>The authorizer results that streams of many topics have cached.</summary>
    public BytePool AuthorizerResults { get; } = new(ListAccessCache.NodeBytesMax);

    public MessageFeeds Messages { get; }

    public SessionMetrics Metrics { get; }

    public RejectionLog Rejections { get; }

    public BacklogWarning BacklogWarning { get; }

    public CompressionBudget Compression { get; }

    public IEnumerable<ClientSession> All => _sessions.Select(entry => entry.Value);

    /// <summary>Adds the services that every endpoint needs.</summary>
    public static void AddTo(IServiceCollection services)
    {
        PresenceHubOptionsSetup.AddTo(services);
        services.TryAddSingleton<SignOuts>();
        services.TryAddSingleton<ProfileWriter>();
        services.AddHostedService<UserInspector.Starter>().TryAddSingleton<UserInspector>();
        services.TryAddSingleton<IPresenceAuthorizer, StandardPresenceAuthorizer>();
        services.TryAddSingleton(DefaultRules.Create);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, AccessStartupCheck>());
        CallbackLifetimes.AddTo(services);
        services.TryAddSingleton(provider =>
            ActivatorUtilities.CreateInstance<AccessPolicy>(provider, ApplicationAuthorizer.Resolve(provider))
        );
        services.TryAddSingleton<SessionRegistry>();
        services.TryAddSingleton(EnricherCalls.Create);
        services.TryAddSingleton(provider =>
        {
            var sessions = provider.GetRequiredService<SessionRegistry>();
            return ActivatorUtilities.CreateInstance<TopicFeeds>(provider, sessions.Options, sessions.Budget.Presence);
        });
    }

    /// <summary>The reason for a kick, with the moderator's text.</summary>
    public static Refusal Kicked(string reason) => new(PresenceErrorCode.Disconnected, reason);

    /// <summary>Whether a client may be at the other end of the connection.</summary>
    public bool IsOpen(string id) => _sessions.GetValueOrDefault(id) is { HasLostSocket: false, CloseReason: null, IsAborted: false };

    public void CountUpdate() => Tracker.Protection.Updates.Count(1);

    public Refusal? BanOf(string[] userIds, string? topic, string? key) => Bans.RefusalOf(Tracker, userIds, topic, key);

    public bool IsListed(SubscriptionSpec spec) =>
        spec.Owner is { } owner && Tracker.GetAllByKey(spec.Topic!, spec.Key!, owner.Id).Count > 0;

    public void Add(ClientSession session) => _sessions.TryAdd(session.Id, session);

    public void AddUser(string userId, ClientSession session)
    {
        lock (_byUser)
        {
            if (!_byUser.TryGetValue(userId, out var sessions))
                _byUser[userId] = sessions = [];
            sessions.TryAdd(session, Tracker.LeaseClock.Next());
        }

        // A sign-out that has just arrived did not find the session.
        CloseIfSignedOut(session);
        if (session.Client.Credentials is { Cookie: not null } credentials && credentials.SignInId == userId)
            _revalidation.Watch(userId);
    }

    public void OnSocketChanged(ClientSession session, bool isConnected)
    {
        if (!isConnected)
            _withoutSocket.TryAdd(session, Tracker.LeaseClock.Next());

        // The loss can be reported after the session has been removed.
        if (isConnected || _sessions.GetValueOrDefault(session.Id) != session)
            _withoutSocket.TryRemove(session, out _);
    }

    public void CloseIfSignedOut(ClientSession session)
    {
        if (WhySignedOut(session.Client) is { } reason)
            session.EndSignIn(reason);
    }

    /// <returns>Null unless the client's sign-in has ended, for a reason other than its expiry.</returns>
    public Refusal? WhySignedOut(ISessionClient client)
    {
        var (caller, credentials) = (client.Caller, client.Credentials);
        if (credentials.Cookie is { IsRevoked: true })
            return CookieRevalidation.Revoked;

        return credentials.Rejection ?? SignOuts?.RefusalOf(credentials.SignInId, caller.UserId, caller.User, client.AuthenticatedAt);
    }

    public void Remove(ClientSession session, IEnumerable<string> userIds)
    {
        _sessions.TryRemove(KeyValuePair.Create(session.Id, session));
        _withoutSocket.TryRemove(session, out _);
        lock (_byUser)
        {
            foreach (var userId in userIds)
            {
                if (_byUser[userId] is var sessions && sessions.Remove(session) && sessions.Count == 0)
                    _byUser.Remove(userId);
            }
        }
    }

    public void Dispose()
    {
        Metrics.Dispose();
        Budget.Dispose();
        Senders.Dispose();
        _revalidation.Dispose();
        _outdatedCookies.Dispose();
    }

    [LoggerMessage(
        3001,
        LogLevel.Error,
        "The authorizer failed or timed out while it checked access to '{Topic}' again. The subscription was ended"
    )]
    public partial void LogCheckFailed(Exception exception, string topic);

    [LoggerMessage(3002, LogLevel.Error, "Failed to end a client's subscription or connection")]
    public partial void LogEndFailed(Exception exception);

    [LoggerMessage(3003, LogLevel.Error, "Failed to send a message to a client. Its connection was closed")]
    public partial void LogSendFailed(Exception exception);

    [LoggerMessage(
        3020,
        LogLevel.Error,
        "A client sent a new token, but updating the trusted fields of its meta in '{Topic}' failed. The subscription was ended"
    )]
    public partial void LogStampFailed(Exception exception, string topic);

    [LoggerMessage(3062, LogLevel.Error, "UseUserName or UseUserAvatar failed for a Blazor page in '{Topic}'. The join will be retried")]
    public partial void LogProfileFailed(Exception exception, string topic);

    [LoggerMessage(3043, LogLevel.Error, "The authorizer failed to check a delayed meta update in '{Topic}'. The subscription was ended")]
    public partial void LogUpdateFailed(Exception exception, string topic);

    [LoggerMessage(3060, LogLevel.Error, "The authorizer failed or timed out in GetHiddenKeysAsync. The client was not allowed to read")]
    public partial void LogHiddenKeysFailed(Exception exception);

    [LoggerMessage(3061, LogLevel.Error, "The authorizer failed or timed out in IsInvisibleAsync. The user is not listed in '{Topic}'")]
    public partial void LogIsInvisibleFailed(Exception exception, string topic);

    private static Refusal Removed(string text) => Kicked(text.Length > 0 ? text : "The server removed this presence.");

    private void OnBanned(string key, PresenceBan _) => Array.ForEach(Of(key), session => session.Reauthorize());

    private void OnPresenceEnded(string connectionId, PresenceEvent leave)
    {
        var call = new NoteUntrackedCall(IsRemoval: leave.Reason == LeaveReason.Removed);
        OfOwner(connectionId)?.Driver.Post(core => core.Call(SlotId.OfTopic(leave.Presence.Topic), call));
    }

    private void OnPresenceRemoved(string connectionId, PresenceId removed, string text)
    {
        var reason = Removed(text);
        OfOwner(connectionId)?.Driver.Post(core => core.Revoke(IsRemoved, reason));

        // A server-tracked subscription without an owner has no presence. It only feeds a hub's callbacks, such as OnUserOnline, and stays.
        bool IsRemoved(SubscriptionSpec spec) =>
            (spec.Topic, spec.Key) == (removed.Topic, removed.Key) && spec is not { IsServerTracked: true, Owner: null };
    }

    // A session that waits for its client to resume can outlast its presences, and would then track them again.
    private void OnRemovalApplied(RemovalApplied applied)
    {
        foreach (var (session, lostAt) in _withoutSocket)
        {
            if (lostAt < applied.Cutoff)
                session.Driver.Post(core => core.Revoke(IsRemoved, Removed(applied.Record.Reason)));
        }

        bool IsRemoved(SubscriptionSpec spec) =>
            spec.Owner is { } owner && applied.Record.Filter.Matches(new PresenceId(spec.Topic!, spec.Key!, owner.Id));
    }

    private void OnConnectionRemoved(string connectionId, string reason)
    {
        if (_sessions.TryGetValue(connectionId, out var session))
            session.Close(Kicked(reason));
        else
            OfOwner(connectionId)?.Driver.Apply(core => core.Revoke(spec => spec.Owner?.ConnectionId == connectionId, Kicked(reason)));
    }

    private ClientSession? OfOwner(string connectionId) =>
        _sessions.GetValueOrDefault(connectionId.IndexOf(OwnerSeparator) is > 0 and var end ? connectionId[..end] : connectionId);

    private ClientSession[] Of(string userId, LeaseStamp? before = null)
    {
        lock (_byUser)
            return _byUser.TryGetValue(userId, out var sessions)
                ? [.. sessions.Where(one => !(one.Value >= before)).Select(one => one.Key)]
                : [];
    }
}
