using System.Security.Claims;
using System.Text.Json;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Socket;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>Translates a session to the hub protocol.</summary>
internal sealed class HubClient : IPresenceClient, IMessageSink
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    // By then SignalR has begun to write the result of a hub method that has returned.
    private static readonly TimeSpan ResultWrittenWithin = TimeSpan.FromMilliseconds(100);

    private static readonly Refusal OtherUser = new(PresenceErrorCode.Unauthenticated, "The connection's user has changed. Connect again.");

    private readonly HubConnectionContext _connection;
    private readonly Tracker _tracker;
    private readonly ClientActivity? _activity = ClientActivity.Current;
    private readonly IConnectionUserFeature? _user;
    private readonly DirectUpgrade? _upgrade;
    private readonly Credentials _connected;
    private readonly PresenceCaller _first;
    private PresenceCaller _checked;
    private SemaphoreSlim? _largeWrite;
    private volatile bool _isClosing;

    public HubClient(HubConnectionContext connection, Credentials credentials, Tracker tracker, TopicFeeds feeds, AccessPolicy policy)
    {
        (_connection, _connected, _tracker) = (connection, credentials, tracker);
        _user = connection.Features.Get<IConnectionUserFeature>();
        _upgrade = connection.GetHttpContext()?.Features.Get<IHttpUpgradeFeature>() as DirectUpgrade;
        _checked = _first = new PresenceCaller(connection.ConnectionId, connection.UserIdentifier, _user?.User ?? connection.User);
        WantsSince = bool.TryParse(connection.GetHttpContext()?.Request.Query["since"], out var wants) && wants;
        Presences = new ConnectionPresences(tracker, feeds, policy, this);
    }

    public ConnectionPresences Presences { get; }

    public ClientKind Kind => ClientKind.Hub;

    // The principal changes with each long-polling request, a stateful reconnect, and the authentication refresh of .NET 11.
    public PresenceCaller Caller => Renewed is { } user ? _first with { User = user } : _first;

    public Credentials Credentials =>
        _connected.ExpiresAt is not null && Renewed is { } user
            ? _connected with
            {
                ExpiresAt = HubCredentials.ExpiryOf(user) ?? _connected.ExpiresAt,
            }
            : _connected;

    public bool WantsSince { get; }

    public TimeSpan Silence => _activity?.Silence ?? TimeSpan.Zero;

    /// <summary>Whether the client handles <c>presence_ended</c>, <c>presence_missed</c> and <c>presence_closing</c>.</summary>
    public bool WantsNotices { get; set; }

    public CancellationToken Aborted => _connection.ConnectionAborted;

    public bool IsClosed => Aborted.IsCancellationRequested || Session.ClosedFor is not null;

    public long? WriteProgress => _upgrade?.Writes;

    private ClientSession Session => Presences.Session;

    // SignalR fixes the user id at connect, and bans go by it. The claims of another user must therefore never count.
    private ClaimsPrincipal? Renewed => _user?.User is { } user && user != _first.User && NameOf(user) == NameOf(_first.User) ? user : null;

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

    /// <summary>Called once a second. Closes the session if the user has changed, and reauthorizes it if the claims have.</summary>
    public void CheckIdentity()
    {
        if (_user?.User is not { } user || user == _checked.User)
            return;

        var before = _checked.User;
        _checked = _first with { User = user };
        if (NameOf(user) != NameOf(_first.User))
            Session.Close(OtherUser);
        else if (!ClaimsOf(user).SequenceEqual(ClaimsOf(before)))
            _ = Presences.IdentityChangedAsync();

        static IEnumerable<(string, string)> ClaimsOf(ClaimsPrincipal? user) =>
            user?.Claims.Select(claim => (claim.Type, claim.Value)) ?? [];
    }

    public ValueTask SendAsync(FeedMessage message) => SendAsync(message, mayBeDropped: false);

    public ValueTask SendAsync(SharedMessage message) =>
        SendAsync(message.Encoded(WireFormat.Hub, static (message, _) => FeedMessage.Message(message)), mayBeDropped: true);

    /// <summary>Calls one of the application's own methods on the client, without waiting for a result.</summary>
    public ValueTask InvokeAsync(string method, object?[] arguments) => _isClosing ? default : NotifyAsync(method, arguments);

    public async ValueTask<PresencePayload> CreateResultAsync(string topic, long bytes, Func<ValueTask<PresencePayload>> create)
    {
        if (bytes <= SharedPayload.LargeBytes)
            return await create();

        // The result, and its copy in the pipe.
        var reservation = await Session.Registry.Budget.Copies.ReserveAsync(Session.Outbox, topic, 2 * bytes, Aborted);
        try
        {
            return await create();
        }
        finally
        {
            _ = ReleaseWhenWrittenAsync(reservation, bytes);
        }
    }

    public async ValueTask ReportGapAsync(string topic)
    {
        if (WantsNotices)
            await NotifyAsync("presence_missed", topic);
        else
            Session.Close(Outbox.TooSlow);
    }

    public async Task<bool> ReportEndedAsync(SubscriptionKind kind, string? topic, Refusal reason)
    {
        if (!WantsNotices)
            return false;

        await NotifyAsync("presence_ended", topic, PresencePayload.Notice(reason, JsonNamingPolicy.CamelCase.ConvertName($"{kind}")));
        return true;
    }

    public async Task CloseAsync(Refusal reason)
    {
        _isClosing = true;

        // A SignalR client reconnects automatically only if the server allows it.
        var mayReturn = _first.UserId is null || !Bans.KeepOutOfAll(_tracker, _first.UserId);
        if (!mayReturn)
            reason = reason with { Code = PresenceErrorCode.Banned };

        // Does not wait for a client that has stopped reading.
        await SayWhyAsync().WaitAsync(CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (mayReturn)
            Abort();
        else
            _connection.Abort();

        async Task SayWhyAsync()
        {
            if (WantsNotices)
                await NotifyAsync("presence_closing", PresencePayload.Notice(reason));
            await _connection.WriteAsync(new CloseMessage(reason.Message.Length == 0 ? "removed" : reason.Message, mayReturn));
        }
    }

    public void Abort() => End(_connection.Features, _connection.Abort);

    public void Drop()
    {
        // SignalR alone would keep the copy in its pipe until its send timeout. A request that has ended may be in use for another one.
        if (!Session.HasLostSocket)
            _connection.GetHttpContext()?.Abort();
        Abort();
    }

    private static (bool IsAuthenticated, string? Id) NameOf(ClaimsPrincipal? user) =>
        (user?.Identity?.IsAuthenticated == true, user?.FindFirstValue(ClaimTypes.NameIdentifier) ?? user?.Identity?.Name);

    private ValueTask NotifyAsync(string name, params object?[] arguments) =>
        Session.Outbox.WatchAsync(_connection.WriteAsync(new InvocationMessage(name, arguments)));

    private ValueTask SendAsync(FeedMessage message, bool mayBeDropped) =>
        _isClosing ? default
        : message.Payload.Utf8.Length > SharedPayload.LargeBytes ? SendLargeAsync(message, mayBeDropped)
        : Session.Outbox.WatchAsync(_connection.WriteAsync(message.ForHubs(WantsSince)));

    // SignalR copies a message into the connection's pipe, and the write completes when the transport has sent it. The message cannot be
    // split, because the JavaScript client expects it in one WebSocket message.
    private async ValueTask SendLargeAsync(FeedMessage message, bool mayBeDropped)
    {
        var (outbox, bytes) = (Session.Outbox, message.Payload.Utf8.Length);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Aborted, mayBeDropped ? outbox.BeginWait() : default);

        // One reservation at a time, or a stalled client would take one for each of its topics.
        var writeLock = LazyInitializer.EnsureInitialized(ref _largeWrite, static () => new SemaphoreSlim(1, 1));
        var hasLock = false;
        try
        {
            hasLock = await writeLock.WaitAsync(Timeout.Infinite, end.Token);
            using var copy = await Session.Registry.Budget.Copies.ReserveAsync(outbox, message.Topic ?? "", bytes, end.Token);
            if (mayBeDropped)
                outbox.EndWait();
            if (!_isClosing)
                await outbox.WatchAsync(_connection.WriteAsync(message.ForHubs(WantsSince)), bytes);
            GC.KeepAlive(message);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested || Aborted.IsCancellationRequested)
        {
            // The outbox reports a dropped message. Like SignalR, ignore a write to a closed connection.
        }
        finally
        {
            if (hasLock)
                writeLock.Release();
        }
    }

    // SignalR does not report when it has sent a result. Writes are ordered, so a ping completes after it.
    private async Task ReleaseWhenWrittenAsync(IDisposable reservation, long bytes)
    {
        using (reservation)
        {
            await Task.Delay(ResultWrittenWithin);
            await Session
                .Outbox.WatchAsync(_connection.WriteAsync(PingMessage.Instance), bytes)
                .AsTask()
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
