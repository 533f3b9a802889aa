using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Security.Cryptography;
using System.Threading.Channels;
using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Diagnostics;
using PresenceTracker.Hosting;
using PresenceTracker.Load;
using StackExchange.Redis;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace PresenceTracker.Redis;

/// <summary>
/// Keeps a node connected to Redis, and finds the other nodes there. Each second, the node announces itself on the shared channel and on
/// its own. The link is up only while both messages come back, because a connection to a frozen or replaced server still looks open.
/// After any failure, it starts a new session, whose connection resolves the server's name again.
/// </summary>
internal sealed partial class RedisLink : INodeLink
{
    public const string Scheme = "redis";

    // A node address needs a port, but nothing listens on it.
    private const int Port = 1;
    private const int MachineNameLengthMax = 24;

    // Silence is counted in ticks, so that a pause of this process is not mistaken for it. The loss must be noticed before the failure
    // detector marks a peer down, which takes at least four seconds with every preset.
    private const int LostAfterTicks = 3;
    private const int ReconnectAfterTicks = 4;

    private static readonly TimeSpan TickInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Channel<bool> _ticks = Channel.CreateBounded<bool>(1);
    private readonly ProcessLoad _load = ProcessLoad.Shared;
    private readonly RedisSource _source;
    private readonly string _clusterName;
    private readonly string _host = NewHost();
    private volatile RedisSession? _session;
    private volatile RedisDiscovery? _discovery;
    private volatile string? _failure;
    private volatile bool _isConnected;

    // Both are set when the link starts.
    private volatile LogThrottle _failures = null!;
    private TimeProvider _time = null!;

    private ILogger _log = NullLogger.Instance;
    private ICancelable? _timer;
    private Task _running = Task.CompletedTask;
    private bool _isStopped;
    private int _ownSilentTicks = LostAfterTicks;
    private int _sharedSilentTicks = LostAfterTicks;
    private int _excusedTicks;
    private long _foreignMessages;

    public RedisLink(RedisSource source, string clusterName)
    {
        (_source, _clusterName) = (source, clusterName);
        Address = new Address(Scheme, PresenceTrackerOptions.SystemName, _host, Port);
        Associations = new AssociationTable(Address, Publish);
    }

    public event Action? Changed;

    public event Action? Degraded;

    public Address Address { get; }

    public AssociationTable Associations { get; }

    public bool IsConnected => _isConnected;

    public string? Failure => _failure;

    public ImmutableArray<string>? Nodes => _discovery?.Nodes;

    private int SilentTicks => Math.Max(_ownSilentTicks, _sharedSilentTicks);

    private byte[] Announcement => Frame.Encode(FrameKind.Announce, _host, number: _discovery!.IsWaiting ? Frame.Waiting : 0);

    public bool CanReach(string address) => _isConnected && _discovery?.Contains(address) == true;

    public void Observe(Meter meter, KeyValuePair<string, object?> node)
    {
        meter.CreateObservableGauge(
            "presence.redis.connected",
            () => new Measurement<long>(_isConnected ? 1 : 0, node),
            description: "1 while this node can exchange messages through Redis, and 0 otherwise."
        );
        meter.CreateObservableCounter(
            "presence.redis.ignored",
            () => new Measurement<long>(Interlocked.Read(ref _foreignMessages), node),
            "{message}",
            "Messages on this node's Redis channels that were not sent by a node."
        );
    }

    public void Start(ActorSystem system, IAssociationEventListener listener)
    {
        lock (_lock)
        {
            if (_isStopped)
                return;

            _log = Logging.GetLogger(system, typeof(RedisLink)).AsLogger();
            if (_source.SendsOnThreadPool)
                LogSendsOnThreadPool(_log);
            _time = ClockSetup.SystemClockOf(system);
            _failures = new LogThrottle(_time);
            _discovery = new RedisDiscovery(new SchedulerClock(system));
            Associations.Listener = listener;
            _timer = system.Scheduler.Advanced.ScheduleRepeatedlyCancelable(TickInterval, TickInterval, OnTick);
            _running = Task.Run(RunAsync);
        }
    }

    /// <summary>Waits only briefly, because Redis may be away.</summary>
    public async Task StopAsync()
    {
        lock (_lock)
        {
            _isStopped = true;
            _timer?.Cancel();
        }

        Associations.CloseAll();
        _ticks.Writer.TryComplete();
        if (!_running.IsCompleted)
            await _running.WaitAsync(StopTimeout, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // The machine's name lets an operator find the replica. The random part makes each start a new node.
    private static string NewHost()
    {
        var machine = Environment.MachineName.ToLowerInvariant().Where(letter => char.IsAsciiLetterOrDigit(letter) || letter == '-');
        return $"{string.Concat(machine.TakeLast(MachineNameLengthMax))}-{RandomNumberGenerator.GetHexString(10, lowercase: true)}".Trim(
            '-'
        );
    }

    private async Task RunAsync()
    {
        do
        {
            try
            {
                await RunSessionAsync().ConfigureAwait(false);
            }
            catch (Exception failure)
            {
                OnFailure(failure);
            }
        } while (await NextTickAsync().ConfigureAwait(false));
    }

    /// <summary>Returns when the node stops, and throws when the session has become useless.</summary>
    private async Task RunSessionAsync()
    {
        var (connection, owned, sentinel) = await _source.ConnectAsync(_time).ConfigureAwait(false);
        using var session = new RedisSession(connection, owned, _clusterName, _host, message => OnMessage(message, isShared: true));

        // Without this first check, the subscription would wait for a primary until it times out.
        await CheckAsync(session, sentinel).ConfigureAwait(false);
        await session.SubscribeAsync(message => OnMessage(message, isShared: false)).ConfigureAwait(false);
        await CheckAsync(session, sentinel).ConfigureAwait(false);

        // The failover may have been a moment ago, so that the other nodes are still on the previous primary.
        if (await session.WasPromotedAsync().ConfigureAwait(false))
            _discovery!.ExpectLateNodes();
        try
        {
            _session = session;

            // Awaited, unlike all later messages, so that a missing permission is logged.
            await session.PublishAsync(_host, Announcement).ConfigureAwait(false);
            await session.PublishAsync(RedisSession.AllNodes, Announcement).ConfigureAwait(false);
            for (var age = 1; await NextTickAsync().ConfigureAwait(false); age++)
            {
                if (Math.Min(age, SilentTicks) >= ReconnectAfterTicks)
                {
                    // Retry without waiting for the next tick. If only this node is affected, the others are about to mark it down.
                    _ticks.Writer.TryWrite(true);
                    throw new RedisLinkException(_source.SilenceCause);
                }

                await CheckAsync(session, sentinel).ConfigureAwait(false);
                if (session.PollForClusterFailure())
                    Degraded?.Invoke();
            }

            // The reply also confirms all earlier frames.
            await session.PublishAsync(RedisSession.AllNodes, Frame.Encode(FrameKind.Leave, _host)).ConfigureAwait(false);
        }
        finally
        {
            _session = null;
        }
    }

    private async Task CheckAsync(RedisSession session, RedisSentinel? sentinel)
    {
        if (session.IsBroken)
            throw new RedisLinkException("The server or the network has closed the connection.");
        if (sentinel?.PollForFailover() == true)
        {
            LogFailover(_log, _source.Servers);
            throw new RedisLinkException("Sentinel has promoted another server.");
        }

        if (await session.IsOnReplicaAsync().ConfigureAwait(false))
            throw new RedisLinkException(_source.ReplicaCause);
    }

    private void OnFailure(Exception failure)
    {
        var cause = _source.CauseOf(failure);
        lock (_lock)
        {
            if (!_isConnected && !_isStopped && _failures.ShouldLog(cause))
                LogConnectFailed(_log, _source.Servers, cause, (failure as RedisLinkException)?.InnerException);

            // In a failover, the nodes move at different times. Reporting an outage keeps their users listed meanwhile.
            (_failure, _ownSilentTicks, _sharedSilentTicks) = (cause, LostAfterTicks, LostAfterTicks);
            _discovery!.ExpectLateNodes();
            UpdateState();
        }
    }

    private async Task<bool> NextTickAsync() => await _ticks.Reader.WaitToReadAsync().ConfigureAwait(false) && _ticks.Reader.TryRead(out _);

    private void OnTick()
    {
        lock (_lock)
        {
            // While this process reads late, the echoes may be waiting in its own receive buffer.
            if (SilentTicks == 0)
                _excusedTicks = 0;
            if (SilentTicks > 0 && _excusedTicks * TickInterval < _load.Latest.SilenceAllowance)
                _excusedTicks++;
            else
                (_ownSilentTicks, _sharedSilentTicks) = (_ownSilentTicks + 1, _sharedSilentTicks + 1);
            UpdateState();
        }

        Publish(_host, Announcement);
        Publish(RedisSession.AllNodes, Announcement);
        _ticks.Writer.TryWrite(true);
    }

    private void Publish(string node, byte[] message)
    {
        try
        {
            _ = _session?.PublishAsync(node, message, CommandFlags.FireAndForget);
        }
        catch (Exception lost) when (lost is RedisException or RedisCommandException or ObjectDisposedException)
        {
            // Like any message that Redis drops, this shows as a gap or as silence.
        }
    }

    private void OnMessage(RedisValue message, bool isShared)
    {
        switch (Frame.Decode(message))
        {
            case { Kind: FrameKind.Announce } frame when frame.Sender == _host:
                OnEcho(isShared);
                break;
            case { Kind: FrameKind.Announce } frame:
                RecordNode(frame.Sender, isWaiting: frame.Number == Frame.Waiting);
                break;
            case { Kind: FrameKind.Leave } frame:
                _discovery!.Remove($"{frame.Sender}:{Port}");
                Changed?.Invoke();
                break;
            case { } frame when !isShared && frame.Sender != _host:
                if (frame.Kind == FrameKind.Open)
                    RecordNode(frame.Sender, isWaiting: false);
                Associations.Receive(frame);
                break;
            default:
                Interlocked.Increment(ref _foreignMessages);
                break;
        }
    }

    private void RecordNode(string host, bool isWaiting)
    {
        if (_discovery!.Record($"{host}:{Port}", isWaiting))
            Changed?.Invoke();
    }

    private void OnEcho(bool isShared)
    {
        lock (_lock)
        {
            // The last announcements of a session can arrive after its end.
            if (_session is null)
                return;

            // Count one echo per tick, because a Redis Cluster can deliver duplicates.
            var isDiscovered = isShared && _sharedSilentTicks > 0 && _discovery!.OnEcho();
            (isShared ? ref _sharedSilentTicks : ref _ownSilentTicks) = 0;
            UpdateState();
            if (isDiscovered)
                Changed?.Invoke();
        }
    }

    private void UpdateState()
    {
        var isConnected = SilentTicks < LostAfterTicks;
        if (isConnected == _isConnected || _isStopped)
            return;

        _failure = isConnected ? null : _failure ?? _source.SilenceCause;
        _isConnected = isConnected;
        if (isConnected)
        {
            _failures = new LogThrottle(_time);
            LogConnected(_log, _source.Servers);
        }
        else
        {
            _discovery!.ExpectLateNodes();
            LogLost(_log, _source.Servers, _failure!);
        }

        Changed?.Invoke();
    }

    [LoggerMessage(1300, LogLevel.Information, "Connected to Redis at {Servers}. This node uses it instead of a node port.")]
    private static partial void LogConnected(ILogger logger, string servers);

    [LoggerMessage(
        1301,
        LogLevel.Warning,
        "Lost the connection to Redis at {Servers}. The users of other nodes stay listed for up to 30 seconds. {Error}"
    )]
    private static partial void LogLost(ILogger logger, string servers, string error);

    [LoggerMessage(1302, LogLevel.Warning, "Failed to connect to Redis at {Servers}, and will retry: {Error}")]
    private static partial void LogConnectFailed(ILogger logger, string servers, string error, Exception? exception);

    [LoggerMessage(1303, LogLevel.Information, "Sentinel at {Servers} has promoted another Redis server. This node reconnects to it.")]
    private static partial void LogFailover(ILogger logger, string servers);

    [LoggerMessage(
        1305,
        LogLevel.Warning,
        "This Redis connection sends on the thread pool, so this node's users go offline if the pool is blocked for a few seconds. "
            + $"To prevent that, call ConnectionMultiplexer.SetFeatureFlag(\"{RedisThreads.FeatureFlag}\", true) before you connect."
    )]
    private static partial void LogSendsOnThreadPool(ILogger logger);
}
