using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Client.Subscriptions;

namespace PresenceTracker.SignalR.Client;

/// <summary>
/// Maintains a connection to a presence hub, and renews its access token. If the connection fails, the client reconnects until it is
/// disposed or a newer login replaces it, and rejoins every room with its latest meta. Thread-safe.
/// </summary>
/// <remarks>
/// Events of the client and its rooms are raised one at a time, in order, on the thread pool or on
/// <see cref="PresenceHubClientOptions.SynchronizationContext"/>. Exceptions from your handlers are reported to
/// <see cref="HandlerFailed"/>.
/// </remarks>
public sealed class PresenceHubClient : IAsyncDisposable
{
    private readonly ClientLoop _loop;
    private readonly ObservableStatus<PresenceConnectionStatus, Exception> _status;

    /// <summary>
    /// Creates a client that uses WebSockets without negotiation, and so needs no sticky sessions. Call <see cref="Start"/> or
    /// <see cref="StartAsync"/> to connect.
    /// </summary>
    /// <param name="url">The absolute URL of the hub, such as <c>https://example.com/hubs/presence</c>.</param>
    /// <param name="accessTokenProvider">
    /// Returns a valid token. Called on the thread pool for each connection attempt and before each expiry, with a timeout of 15 seconds.
    /// </param>
    /// <exception cref="ArgumentException"><paramref name="url"/> is not an absolute HTTP or WebSocket URL.</exception>
    public PresenceHubClient(string url, Func<Task<string?>>? accessTokenProvider = null, PresenceHubClientOptions? options = null)
        : this(() => CreateBuilder(url, accessTokenProvider), options, defaultLogger: null) { }

    /// <inheritdoc cref="PresenceHubClient(HubConnection, PresenceHubClientOptions)"/>
    public PresenceHubClient(HubConnection connection)
        : this(connection, options: null) { }

    /// <summary>Creates a client for your own connection. Call <see cref="Start"/> or <see cref="StartAsync"/> to connect.</summary>
    /// <param name="connection">
    /// A connection that uses JSON or MessagePack, started or not. You can also use it for your own calls. It does not need
    /// <c>WithAutomaticReconnect</c>. The client renews tokens with its <c>AccessTokenProvider</c>, and disposes it.
    /// </param>
    public PresenceHubClient(HubConnection connection, PresenceHubClientOptions? options)
        : this(new SignalRTransport(connection, SystemClock), options, SystemClock, new Random()) { }

    /// <summary>Creates a client that builds its own connections, and so can open a second one when its node stops.</summary>
    internal PresenceHubClient(Func<IHubConnectionBuilder> createBuilder, PresenceHubClientOptions? options, ILogger? defaultLogger)
        : this(new SignalRTransport(createBuilder, SystemClock), options, SystemClock, new Random(), defaultLogger) { }

    internal PresenceHubClient(
        IHubTransport transport,
        PresenceHubClientOptions? options,
        TimeProvider time,
        Random random,
        ILogger? defaultLogger = null
    )
    {
        var events = new EventQueue(options?.SynchronizationContext, options?.Logger ?? defaultLogger, () => HandlerFailed);
        _loop = new ClientLoop(time, random, events);
        _status = new(events, () => StatusChanged);
        var json = new ClientJson(options?.JsonSerializerOptions, transport.JsonOptions);
        Reconciler = new Reconciler(_loop, transport, json, new ClientIdentity(options));

        var (connector, tokens) = (Reconciler.Connector, Reconciler.Tokens);
        _loop.Changed += () => _status.Set(connector.Status, connector.Error);
        connector.Connected += () => Raise(nameof(Connected), () => events.Invoke(Connected, handler => handler()));
        connector.Disconnected += error => Raise(nameof(Disconnected), () => events.Invoke(Disconnected, handler => handler(error)));
        tokens.Failed += error => Raise(nameof(TokenRenewalFailed), () => events.Invoke(TokenRenewalFailed, handler => handler(error)));

        connector.Connected += () => events.Log(ClientLog.Connected);
        connector.Disconnected += error => events.Log(logger => logger.Disconnected(error?.Message ?? "No error was reported."));
        tokens.Failed += error => events.Log(logger => logger.RenewalFailed(error));
        if (transport is SignalRTransport { MissingFields: { Count: > 0 } fields })
            events.Log(logger => logger.FieldsMissing(string.Join(", ", fields)));

        void Raise(string name, Action raise) => events.Enqueue(raise, mergeKey: name);
    }

    /// <summary>Raised after each connect, except a move off a stopping node. Rooms are still being rejoined at that point.</summary>
    public event Action? Connected;

    /// <summary>
    /// Raised when the connection is lost or a connection attempt fails, with the cause if there is one. If the server closed the
    /// connection for a reason such as an expired token or a ban, the cause is a <c>HubException</c> with an error code. HTTP 401 has the
    /// code <see cref="PresenceErrorCodes.Unauthenticated"/>, which <c>GetErrorCode</c> returns too. After
    /// <see cref="PresenceErrorCodes.Replaced"/>, the client is stopped and its rooms have ended; call <see cref="Start"/> to log in again.
    /// </summary>
    public event Action<Exception?>? Disconnected;

    /// <summary>
    /// Raised when the token provider fails or times out during a renewal, or the server rejects the new token. The connection keeps its
    /// current token, and the client retries before that expires.
    /// </summary>
    public event Action<Exception>? TokenRenewalFailed;

    /// <summary>Raised when <see cref="Status"/> or <see cref="Error"/> changes.</summary>
    public event Action<PresenceConnectionStatus>? StatusChanged;

    /// <summary>
    /// Raised when one of your event handlers throws, for example in <see cref="RoomMessage.As"/> for a malformed message. The client keeps
    /// running. Without a handler here, the exception goes to <see cref="TaskScheduler.UnobservedTaskException"/>.
    /// </summary>
    public event Action<Exception>? HandlerFailed;

    /// <summary>The state of the connection.</summary>
    public PresenceConnectionStatus Status => _loop.Read(() => _status.Status);

    /// <summary>Why the last connection or connection attempt failed. Null while the client is connected.</summary>
    public Exception? Error => _loop.Read(() => _status.Error);

    /// <summary>The friends list, which reports which of the keys (user ids) that you add to it are present in any topic.</summary>
    public FriendsList Friends => Reconciler.Keys.Friends;

    internal Reconciler Reconciler { get; }

    /// <summary>
    /// Starts connecting, and retries with backoff until it succeeds or the client is disposed. Failures are reported to
    /// <see cref="Disconnected"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">The client has already been started.</exception>
    public void Start() => _loop.Run(() => Reconciler.Connector.Start(retriesFirstAttempt: true, CancellationToken.None));

    /// <summary>
    /// Connects, and completes when the connection is open. Unlike <see cref="Start"/>, it throws if the first attempt fails, and does not
    /// retry it. You can then start the client again. Only HTTP 503, from a node that has too many new connections, is short of
    /// memory or is draining, is retried for 15 seconds.
    /// </summary>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <exception cref="InvalidOperationException">The client has already been started.</exception>
    /// <exception cref="System.Net.Http.HttpRequestException">The server is unreachable or rejected the negotiation.</exception>
    /// <exception cref="System.Net.WebSockets.WebSocketException">The same, for a connection without negotiation.</exception>
    /// <exception cref="TimeoutException">The server or the token provider did not respond within 15 seconds.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default) =>
        await _loop.Run(() => Reconciler.Connector.Start(retriesFirstAttempt: false, cancellationToken)).ConfigureAwait(false);

    /// <summary>
    /// Reconnects without waiting for the backoff. If the client is connected, checks that the server still responds, and reconnects if it
    /// does not. Call it when your app returns from the background, or the network changes.
    /// </summary>
    public void ConnectNow() => _loop.Post(Reconciler.Connector.ConnectNow);

    /// <summary>
    /// Opens a view of selected users in a topic, with their metas, without waiting for the server. All keys views of a topic share their
    /// subscriptions, so each row of a list can have its own. To learn only whether users are online, use <see cref="Friends"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The topic or a key is null, empty, too long or otherwise invalid.</exception>
    /// <exception cref="ObjectDisposedException">The client has been disposed.</exception>
    public HubKeysView WatchKeys(string topic, IEnumerable<string> keys) => new(Reconciler, topic, keys);

    /// <summary>Opens a view of a range of a topic's users, without waiting for the server.</summary>
    /// <param name="offset">The number of users to skip; zero or more.</param>
    /// <param name="limit">The maximum number of users, from 1 to 500.</param>
    /// <exception cref="ArgumentException">The topic is null, empty or too long, or a number is outside its range.</exception>
    /// <exception cref="ObjectDisposedException">The client has been disposed.</exception>
    public HubPageView WatchPage(string topic, int offset, int limit) => WatchPage(topic, new() { Offset = offset, Limit = limit });

    /// <summary>Opens a view of the users in a topic who match a search or a group, without waiting for the server.</summary>
    /// <exception cref="ArgumentException">The topic is null, empty or too long, or a member of the query is outside its range.</exception>
    /// <exception cref="ObjectDisposedException">The client has been disposed.</exception>
    public HubPageView WatchPage(string topic, PresencePageQuery query) => new(Reconciler, topic, query);

    /// <summary>
    /// Opens a view of the number of users in each topic, without waiting for the server. All counts views share their subscriptions.
    /// </summary>
    /// <exception cref="ArgumentException">A topic is null, empty or too long.</exception>
    /// <exception cref="ObjectDisposedException">The client has been disposed.</exception>
    public HubCountsView WatchCounts(IEnumerable<string> topics) => WatchCounts(topics, preview: 0);

    /// <summary>Opens a view of the number of users in each topic and of its first users, without waiting for the server.</summary>
    /// <param name="preview">The maximum number of users of each topic, from 0 to 10.</param>
    /// <exception cref="ArgumentException">A topic is null, empty or too long, or the number is outside its range.</exception>
    /// <exception cref="ObjectDisposedException">The client has been disposed.</exception>
    public HubCountsView WatchCounts(IEnumerable<string> topics, int preview) => new(Reconciler, topics, preview);

    /// <summary>
    /// Gets a token from the token provider now, and retries everything that the server has rejected. Call it when the user's rights have
    /// changed. If the open connection cannot accept the token, the client reconnects, and the task completes when the rooms have been
    /// rejoined.
    /// </summary>
    /// <remarks>
    /// The task also completes if the client stops, or if reconnecting fails or takes more than 30 seconds. <see cref="Status"/> and
    /// <see cref="Error"/> report that.
    /// </remarks>
    /// <param name="cancellationToken">Stops waiting; the token is still renewed.</param>
    /// <exception cref="Microsoft.AspNetCore.SignalR.HubException">The server rejected the token, and keeps the previous one.</exception>
    /// <exception cref="TimeoutException">The token provider did not respond within 15 seconds.</exception>
    public Task RenewTokenAsync(CancellationToken cancellationToken = default) =>
        _loop.Run(Reconciler.Tokens.RenewNow).WaitAsync(cancellationToken);

    /// <summary>
    /// Closes the connection and ends all rooms and views. This client's presences stay listed until the server's grace period for lost
    /// connections (the leave grace) ends. To leave a room immediately, call <see cref="PresenceRoom.LeaveAsync"/> first.
    /// </summary>
    public ValueTask DisposeAsync() => new(_loop.Run(Reconciler.Stop));

#pragma warning disable RS0030 // Every clock of a client starts here.
    internal static TimeProvider SystemClock => TimeProvider.System;
#pragma warning restore RS0030

    /// <summary>Leaves the rooms in one change, so that a presence that they share is not updated between the leaves.</summary>
    internal Task LeaveTogether(PresenceRoom[] rooms) => _loop.Run(() => Task.WhenAll(rooms.Select(room => room.LeaveAsync())));

    /// <summary>Ends the topic's backoffs, because the user has joined it in another way and may now have more rights.</summary>
    internal void RetryNow(string topic) => _loop.Post(() => Reconciler.Topics.GetValueOrDefault(topic)?.RetryNow());

    /// <summary>Retries whatever the server denied to the previous user of a Blazor page, including the connection itself.</summary>
    internal void OnUserChanged() =>
        _loop.Post(() =>
        {
            if (Reconciler.Connector.StoppedBy is not null)
                _ = Reconciler.Connector.Start(retriesFirstAttempt: true, CancellationToken.None);
            else if (Reconciler.Connector.Status != PresenceConnectionStatus.Connected)
                Reconciler.Connector.ConnectNow();
            Reconciler.RetryNow();
        });

    private static IHubConnectionBuilder CreateBuilder(string url, Func<Task<string?>>? accessTokenProvider)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https" or "ws" or "wss"))
            throw new ArgumentException($"Invalid hub URL '{url}'. Expected a URL such as https://example.com/hubs/presence.", nameof(url));

        return new HubConnectionBuilder().WithUrl(uri, HttpTransportType.WebSockets, http =>
            (http.SkipNegotiation, http.AccessTokenProvider) = (true, accessTokenProvider)
        );
    }
}
