using System.Security.Claims;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Tokens;
using PresenceTracker.SignalR.Phoenix;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.SignalR.Hubs.Clients;

/// <summary>
/// The server's side of one SignalR connection. Its <see cref="ClientSession"/> decides what to send and when to close. This class turns
/// that into hub messages. Some features are opt-in (the <c>Wants</c> flags), so that a plain SignalR client need not handle them.
/// </summary>
internal sealed class HubClient : IPresenceClient, IMessageSink, IViewClient
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly Tracker _tracker;
    private readonly ClientActivity? _activity = ClientActivity.Current;
    private readonly DirectUpgrade? _upgrade;
    private bool _hasFlushed;
    private volatile bool _isClosing;
    private bool _hasInvalidUrl;

    public HubClient(HubConnectionContext context, Credentials credentials, SessionRegistry sessions, TopicFeeds feeds, AccessPolicy policy)
    {
        (Connection, _tracker) = (context, sessions.Tracker);
        Identity = new HubIdentity(this, credentials, sessions.Options);
        var http = context.GetHttpContext();
        _upgrade = http?.Features.Get<IHttpUpgradeFeature>() as DirectUpgrade;
        Extras =
            (IsSet("since") ? MetaExtras.Since : MetaExtras.None)
            | (IsSet("nodes") && sessions.Options.RevealsNodes ? MetaExtras.Node : MetaExtras.None);
        IsReconnect = http?.Request.Query.ContainsKey("presence_client") == true && !IsSet("presence_start");
        Presences = new ConnectionPresences(sessions, feeds, policy, this);
        _activity?.Pacer = Session.Pacer;
        if (http?.Features.Get<LimitedWebSocket>() is { } socket)
            Session.Outbox.LiftUnsentLimit = socket.LiftLimit;

        // Live is this connection's entry in the list that a stopping node uses to close connections, or to ask their clients to move.
        _activity?.Live?.Session = () => Session;
        _activity?.Live?.Hub = context;
        if (IsSet("presence_move"))
            _activity?.Live?.AskToMove = AskToMove;

        bool IsSet(string parameter) => bool.TryParse(http?.Request.Query[parameter], out var isSet) && isSet;
    }

    public ConnectionPresences Presences { get; }

    public required Type HubType { get; init; }

    public ClientKind Kind => ClientKind.Hub;

    public HubIdentity Identity { get; }

    public PresenceCaller Caller => Identity.Caller;

    public Credentials Credentials => Identity.Credentials;

    public required bool MayOutliveSignIn { get; init; }

    public bool KeepsFirstCookie => !HubType.IsAssignableTo(typeof(PresenceHub));

    public bool IsReconnect { get; }

    public MetaExtras Extras { get; }

    public TimeSpan Silence => _activity?.Silence ?? TimeSpan.Zero;

    /// <summary>Whether the client handles <c>presence_ended</c>, <c>presence_missed</c> and <c>presence_closing</c>.</summary>
    public bool WantsNotices { get; set; }

    /// <summary>Whether this node, which is stopping, has asked the client to open another connection and then close this one.</summary>
    public bool IsAskedToMove { get; private set; }

    public CancellationToken Aborted => Connection.ConnectionAborted;

    public bool IsClosed => Aborted.IsCancellationRequested || Session.CloseReason is not null;

    public long? WriteProgress => _upgrade?.Writes;

    public HubConnectionContext Connection { get; }

    public ClientSession Session => Presences.Session;

    /// <summary>Closes a connection so that its client reconnects, which it does not do after SignalR's Abort.</summary>
    public static void End(IFeatureCollection features, Action abort)
    {
        if (features.Get<IConnectionLifetimeNotificationFeature>() is { } lifetime)
        {
            lifetime.RequestClose();
        }
        else
        {
            abort();
        }
    }

    public bool TryReplaceUser(ClaimSet before, ClaimsPrincipal user) => Identity.TryReplaceUser(before, user);

    public async ValueTask SendAsync(FeedMessage message)
    {
        if (_isClosing)
            return;

        var format = message.HasPresences ? FeedFormat.Hub + (int)Extras : FeedFormat.Hub;
        await Session
            .Outbox.WatchForStallAsync(Connection.WriteAsync(message.Encoded(format, Serialize)), message.Payload.Utf8.Length)
            .ConfigureAwait(false);

        // A SharedMessage refers only weakly to this encoded form of it, which other clients may still need.
        GC.KeepAlive(message);
    }

    public ValueTask SendAsync(SharedMessage message) => SendAsync(message.EncodedWithId(FeedMessage.Message));

    /// <summary>Waits until the client has been sent every topic message that was published before the call, on any node.</summary>
    public async Task FlushMessagesAsync()
    {
        // The first flush is exempt from the rate limit, because a client needs it to move to another node.
        if (Interlocked.Exchange(ref _hasFlushed, true))
            Session.Limits.TakeCall();
        await new MessageFlush(Session.Outbox).RunAsync(_tracker).ConfigureAwait(false);
        if (Session.CloseReason is { } reason)
            throw reason.ToException();

        // In SignalR's .NET client, the reply can overtake the messages, and an event cannot.
        await NotifyAsync("presence_flushed").ConfigureAwait(false);
    }

    public CopyLimiter.Reservation? ReserveWriteBuffer(FeedMessage message) =>
        ReserveWriteBuffer(message.Topic ?? "", message.Payload.Utf8.Length);

    public CopyLimiter.Reservation? ReserveWriteBuffer(SharedMessage message) =>
        ReserveWriteBuffer(message.Message.Topic, message.Message.Payload.Length);

    // Creates a hub method's result, within the node's memory limit for large payloads. SignalR writes it only if the application's method
    // returns it, so a reservation kept here might leak. So wait for room, release it, and reserve again when SignalR serializes it.
    public async ValueTask<PresencePayload> CreateResultAsync(string topic, long bytes, Func<PresencePayload> encode)
    {
        if (bytes <= SharedPayload.LargeBytes)
            return encode();

        // The result, and its copy in the pipe.
        var (copies, memoryBytes) = (Session.Budget.Copies, 2 * bytes);
        using (await copies.ReserveAsync(Session.Outbox, topic, memoryBytes, Aborted).ConfigureAwait(false))
            await WaitForEarlierWritesAsync(bytes: 0).ConfigureAwait(false);

        return new PresencePayload(
            new Lazy<PresencePayload>(() =>
            {
                var reservation = copies.ReserveNow(Session.Outbox, topic, memoryBytes);
                _tracker.Background.Observe(nameof(HubClient), ReleaseWhenWrittenAsync(reservation, bytes));
                return encode();
            })
        );
    }

    public async ValueTask ReportGapAsync(string topic)
    {
        if (WantsNotices)
            await NotifyAsync("presence_missed", topic).ConfigureAwait(false);
        else
            Session.Close(Outbox.TooSlow);
    }

    // Reports that the server has ended a subscription. Returns false if the client cannot be notified; the session then closes.
    public async Task<bool> ReportEndedAsync(SubscriptionSpec spec, Refusal reason)
    {
        // Disconnected means removed by a moderator. It has its own event, because clients rejoin after presence_ended.
        if (reason.Code == PresenceErrorCode.Disconnected)
        {
            // A plain SignalR client, which has no client ID, may ignore presence_removed. Clear its list, or it would stay outdated.
            if (spec.JoinedWith == FeedKind.Members && !Session.HasClientId)
                await NotifyAsync("presence_state", spec.Topic, PresencePayload.NoPresences).ConfigureAwait(false);
            await NotifyAsync("presence_removed", spec.Topic, PresencePayload.Notice(reason)).ConfigureAwait(false);
            return true;
        }

        if (!WantsNotices)
            return false;

        var kind =
            spec.Topic is null ? "keys"
            : spec.JoinedWith is null ? "messages"
            : "presence";
        await NotifyAsync("presence_ended", spec.Topic, PresencePayload.Notice(reason, kind)).ConfigureAwait(false);
        return true;
    }

    public Task ReportUpdateRejectedAsync(string topic, Refusal reason) =>
        NotifyAsync("presence_update_rejected", topic, PresencePayload.Notice(reason)).AsTask();

    /// <summary>Closes the connection without an automatic reconnect, which would use the same URL.</summary>
    public void RejectUrl(Refusal reason)
    {
        _hasInvalidUrl = true;
        Session.Close(reason);
    }

    // The place encodes when the client logged in. The client sends it back on a reconnect, so that it does not count as a newer login.
    public Task ReportLoginAsync(string place) => NotifyAsync("presence_login", place).AsTask();

    public Task ReportViewClosedAsync(string id, Refusal reason) =>
        NotifyAsync("presence_view_closed", id, PresencePayload.Notice(reason)).AsTask();

    public async Task CloseAsync(Refusal reason)
    {
        _isClosing = true;

        var isBanned = Caller.UserId is { } userId && Bans.IsBannedEverywhere(_tracker, userId);
        if (isBanned)
            reason = reason with { Code = PresenceErrorCode.Banned };

        // A SignalR client reconnects automatically only if the server allows it.
        var mayReconnect = !isBanned && !_hasInvalidUrl && reason.Code != PresenceErrorCode.Replaced;

        // Does not wait for a client that has stopped reading.
        await SendReasonAsync().WaitAsync(CloseTimeout, _tracker.SystemClock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (mayReconnect)
            Abort();
        else
            Connection.Abort();

        async Task SendReasonAsync()
        {
            if (WantsNotices)
                await NotifyAsync("presence_closing", PresencePayload.Notice(reason)).ConfigureAwait(false);
            var message = reason.Message.Length == 0 ? "removed" : reason.Message;
            await Connection.WriteAsync(new CloseMessage(message, mayReconnect)).ConfigureAwait(false);
        }
    }

    public void Abort() => End(Connection.Features, Connection.Abort);

    public void Drop()
    {
        // Abort the request, or SignalR would keep the buffered data until its send timeout. Skip this if the socket is already lost,
        // because the HttpContext may have been reused for another request.
        if (!Session.HasLostSocket)
            Connection.GetHttpContext()?.Abort();
        Abort();
    }

    private void AskToMove()
    {
        IsAskedToMove = true;

        // The client takes from its new connection whatever this one has not delivered, so a skipped value would follow a newer one.
        Session.Outbox.KeepsOutdated = true;
        _tracker.Background.Observe(nameof(HubClient), NotifyAsync("presence_move").AsTask());
    }

    private ValueTask NotifyAsync(string name, params object?[] arguments) =>
        Session.Outbox.WatchForStallAsync(Connection.WriteAsync(new InvocationMessage(name, arguments)));

    private static SerializedHubMessage Serialize(FeedMessage message, FeedFormat format)
    {
        var payload = message.PayloadWith((MetaExtras)(format - FeedFormat.Hub));
        return new(new InvocationMessage(message.Name, (message.ViewId ?? message.Topic) is { } subject ? [subject, payload] : [payload]));
    }

    // SignalR copies a message into the connection's pipe, and the write completes when the transport has sent it. The message cannot be
    // split, because the JavaScript client expects it in one WebSocket message.
    private CopyLimiter.Reservation? ReserveWriteBuffer(string topic, int bytes) =>
        bytes > SharedPayload.LargeBytes ? Session.Budget.Copies.Reserve(Session.Outbox, topic, bytes) : null;

    private async Task ReleaseWhenWrittenAsync(IDisposable reservation, long bytes)
    {
        using (reservation)
            await WaitForEarlierWritesAsync(bytes).ConfigureAwait(false);
    }

    // SignalR serializes and writes one message at a time, so a ping completes after everything that it has begun.
    private ValueTask WaitForEarlierWritesAsync(long bytes) =>
        Session.Outbox.WatchForStallAsync(Connection.WriteAsync(PingMessage.Instance), bytes);
}
