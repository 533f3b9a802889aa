using System.Net.WebSockets;
using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.AspNetCore.Http.Connections.Client;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>Adapts a <see cref="HubConnection"/> that uses JSON or MessagePack, with or without automatic reconnect.</summary>
internal sealed class SignalRTransport : IHubTransport
{
    private static readonly TimeSpan StatePollInterval = TimeSpan.FromMilliseconds(50);

    private readonly HubConnection _connection;
    private readonly TimeProvider _time;
    private readonly HttpConnectionOptions? _http;
    private readonly IdentifyingConnectionFactory? _factory; // Adds the client's ID to the URL. Otherwise OpenAsync sends it in a call.
    private readonly EventReceiver? _events; // Handles events as they are parsed, so that they do not wait for other handlers.
    private readonly TrafficMonitor? _traffic;
    private readonly bool _usesMessagePack;
    private int _ownPendingCalls;
    private ClientIdentity? _identity;
    private volatile Task<string?>? _lastToken;
    private volatile TaskCompletionSource<Exception?>? _closed;

    // Null while connecting, and always with SkipNegotiation.
    private volatile string? _connectionId;
    private volatile Task _stopped = Task.CompletedTask;

    /// <summary>Creates a transport that owns its connections.</summary>
    public SignalRTransport(Func<IHubConnectionBuilder> createBuilder, TimeProvider time)
        : this(ConnectionParts.Build(createBuilder()), time) => CreateNext = () => new SignalRTransport(createBuilder, time);

    /// <summary>Creates a transport that shares the application's connection.</summary>
    public SignalRTransport(HubConnection connection, TimeProvider time)
        : this(HubConnectionInternals.PartsOf(connection), time) { }

    public SignalRTransport(ConnectionParts parts, TimeProvider time)
    {
        _time = time;
        (_connection, var services, _factory, _events, _traffic, MissingFields) = parts;
        _usesMessagePack = services?.GetService<IHubProtocol>()?.Name == "messagepack";
        _http = services?.GetService<IOptions<HttpConnectionOptions>>()?.Value;

        // The application's source-generated context does not know the types that this client sends and receives.
        JsonOptions = services?.GetService<IOptions<JsonHubProtocolOptions>>()?.Value.PayloadSerializerOptions;
        var mayUseContext = JsonOptions?.TypeInfoResolver is not null || !JsonSerializer.IsReflectionEnabledByDefault;
        if (mayUseContext && JsonOptions is { IsReadOnly: false })
            JsonOptions.TypeInfoResolverChain.Add(WireJsonContext.Default);

        _connection.Closed += OnClosed;
        _connection.Reconnecting += OnClosed;
    }

    public bool IsShared => CreateNext is null;

    public bool HasApplicationCall => _traffic?.PendingCalls > Volatile.Read(ref _ownPendingCalls);

    public int? ReceiveCount => _factory is { ReceivesPings: true } ? _traffic?.ReceiveCount : null;

    public TimeSpan ServerTimeout => _connection.ServerTimeout;

    /// <inheritdoc cref="ConnectionParts.MissingFields"/>
    public IReadOnlyList<string> MissingFields { get; }

    public Func<IHubTransport>? CreateNext { get; }

    public JsonSerializerOptions? JsonOptions { get; }

    // Neither the application's callback nor SignalR's continuation may run on a thread that holds the client's lock: both can block.
    public Func<Task<string?>>? TokenProvider
    {
        get => _http?.AccessTokenProvider is { } provider ? () => Task.Run(provider) : null;
        set => _http?.AccessTokenProvider = () => value!().ContinueWith(token => _lastToken = token, TaskScheduler.Default).Unwrap();
    }

    private Type ReceivedType => _usesMessagePack ? typeof(object) : typeof(JsonElement);

    public void Identify(ClientIdentity identity)
    {
        _identity = identity;
        if (_factory is null || _http is null)
            return;

        // SignalR's factory rejects an endpoint that differs from this URL.
        _http.Url = null;
        _factory.Identity = identity;
    }

    public void OnReconnected(Action handler) =>
        _connection.Reconnected += _ =>
        {
            handler();
            return Task.CompletedTask;
        };

    public void On(string name, int argumentCount, Action<JsonElement[]> handler)
    {
        _events?.On(name, Handle);
        _connection.On(name, [.. Enumerable.Repeat(ReceivedType, argumentCount)], arguments =>
        {
            if (_events?.HasHandled(arguments) != true)
                Handle(arguments);
            return Task.CompletedTask;
        });

        void Handle(object?[] arguments) => handler(Array.ConvertAll(arguments, WireValues.ToJson));
    }

    // The inner task completes when the connection closes. Connects on the thread pool, because that runs the application's HTTP handlers.
    public Task<Task<Exception?>> ConnectAsync(CancellationToken cancellationToken) =>
        Task.Run<Task<Exception?>>(() => OpenAsync(cancellationToken), cancellationToken);

    public Task<bool>? AreCredentialsRejectedAsync(Exception error, TimeSpan timeout)
    {
        if (
            !RuntimeInformation.IsOSPlatform(OSPlatform.Create("BROWSER"))
            || error is not WebSocketException
            || _factory?.LastUrl is not { } url
        )
            return null;

        var token = _lastToken is { IsCompletedSuccessfully: true } sent ? sent.Result : null;
        return BrowserCredentialsCheck.IsRejectedAsync(url, token, timeout);
    }

    public void Disconnect() => _stopped = Task.Run(() => _connection.StopAsync());

    public async Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        if (_usesMessagePack)
            arguments = Array.ConvertAll(arguments, argument => argument is JsonElement json ? WireValues.ToPrimitives(json) : argument);

        Interlocked.Increment(ref _ownPendingCalls);
        try
        {
            return WireValues.ToJson(await _connection.InvokeCoreAsync(method, ReceivedType, arguments).ConfigureAwait(false));
        }
        finally
        {
            Interlocked.Decrement(ref _ownPendingCalls);
        }
    }

    public Task EnableAsync(string method) => _connection.SendAsync(method);

    public ValueTask DisposeAsync() => new(Task.Run(() => _connection.DisposeAsync().AsTask()));

    private async Task<Task<Exception?>> OpenAsync(CancellationToken cancellationToken)
    {
        // Otherwise a late stop could close the new connection.
        await _stopped.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            _connectionId = null;
            var closed = _closed = new TaskCompletionSource<Exception?>();
            var state = _connection.State;
            if (state is HubConnectionState.Connecting or HubConnectionState.Reconnecting)
            {
                // The application or SignalR is already connecting, and no event reports the end of a first attempt.
#if NET
                await Task.Delay(StatePollInterval, _time, cancellationToken).ConfigureAwait(false);
#else
                await _time.Delay(StatePollInterval, cancellationToken).ConfigureAwait(false);
#endif
                continue;
            }

            if (state == HubConnectionState.Disconnected)
                await _connection.StartAsync(cancellationToken).ConfigureAwait(false);
            _events?.OnNewConnection();
            _connectionId = _connection.ConnectionId;
            if (_factory is not { HasIdentified: true } && _identity is not null)
                await _connection.SendAsync("IdentifyPresenceClient", _identity.NextAttempt(), cancellationToken).ConfigureAwait(false);
            return closed.Task;
        }
    }

    // SignalR raises its events on the thread pool in no order, so this one may be about an earlier connection. Without a connection id
    // that cannot be detected, and the client rejoins its topics once more.
    private Task OnClosed(Exception? error)
    {
        var isStale = _connection.State == HubConnectionState.Connected && _connectionId is { } id && id == _connection.ConnectionId;
        if (isStale)
            return Task.CompletedTask;

        _traffic?.OnClosed();
        _closed?.TrySetResult(error);
        return Task.CompletedTask;
    }
}
