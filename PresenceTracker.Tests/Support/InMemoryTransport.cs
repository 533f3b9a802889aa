using Akka.Remote.Transport;
using Google.Protobuf;

namespace PresenceTracker.Tests.Support;

/// <summary>
/// An Akka.Remote transport between the nodes of this process. It has no socket, thread or timer: a write hands the frame to the receiving
/// actor. Add <see cref="Hocon"/> to a node's settings, and use the addresses of such nodes as seeds.
/// </summary>
public sealed class InMemoryTransport : Akka.Remote.Transport.Transport
{
    public const string Hocon = """

        akka.remote.enabled-transports = ["akka.remote.memory"]
        akka.remote.memory.transport-class = "PresenceTracker.Tests.Support.InMemoryTransport, PresenceTracker.Tests"
        akka.remote.memory.applied-adapters = []

        """;

    // No node with a socket listens here, so logs and metrics never confuse the two kinds.
    private const string Host = "127.1.0.1";

    private static readonly ConcurrentDictionary<string, InMemoryTransport> Listening = new();
    private static int _lastPort;

    private readonly Address _address;
    private readonly TaskCompletionSource<IAssociationEventListener> _listener = new();
    private readonly ConcurrentDictionary<End, bool> _ends = new();
    private readonly ConcurrentDictionary<InMemoryTransport, bool> _unreachable = new();
    private ByteString? _handshake;

    public InMemoryTransport(ActorSystem system, Config config)
    {
        (System, Config, SchemeIdentifier) = (system, config, "memory");
        MaximumPayloadBytes = 2 * WireLimits.MessageBytesMax;
        _address = new Address(SchemeIdentifier, system.Name, Host, config.HasPath("port") ? config.GetInt("port") : ReservePort());
    }

    /// <summary>Whether the frames that this node writes are silently dropped.</summary>
    public bool LosesFrames { get; set; }

    /// <summary>This node's ends of its open connections.</summary>
    public IReadOnlySet<object> Connections => _ends.Keys.ToHashSet<object>();

    /// <summary>Returns an unused port. To know a node's address in advance, set it as <c>akka.remote.memory.port</c>.</summary>
    public static int ReservePort() => Interlocked.Increment(ref _lastPort);

    public static string AddressOf(int port) => $"{Host}:{port}";

    public static InMemoryTransport Of(Tracker tracker) => Listening[tracker.Self.Address];

    /// <summary>Fails new connections between the two nodes, and holds the frames of open ones, as TCP does during a partition.</summary>
    public void Partition(InMemoryTransport other) => _unreachable[other] = other._unreachable[this] = true;

    /// <summary>Closes the connections between the two nodes, so that both notice at once.</summary>
    public void Disconnect(InMemoryTransport other)
    {
        foreach (var end in _ends.Keys.Where(end => end.RemoteAddress == other._address))
        {
            end.Close();
            end.Peer.Close();
        }
    }

    /// <summary>Delivers a connection attempt that has already timed out, as a node finds it in its accept queue after a pause.</summary>
    public async Task DeliverAbandonedAttemptAsync(InMemoryTransport other)
    {
        var end = (End)await Associate(other._address);
        end.Write(_handshake ?? throw new InvalidOperationException("This node has never had a connection."));
        end.Close();
    }

    public void Heal(InMemoryTransport other)
    {
        _unreachable.TryRemove(other, out _);
        other._unreachable.TryRemove(this, out _);
        foreach (var end in _ends.Keys.Concat(other._ends.Keys))
            end.Deliver();
    }

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        Listening[KeyOf(_address)] = this;
        return Task.FromResult((_address, _listener));
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        if (
            Listening.GetValueOrDefault(KeyOf(_address)) != this
            || !Listening.TryGetValue(KeyOf(remoteAddress), out var remote)
            || _unreachable.ContainsKey(remote)
        )
        {
            throw new InvalidAssociationException($"Cannot connect to {remoteAddress}.");
        }

        var (outbound, inbound) = (new End(this, remote), new End(remote, this));
        (outbound.Peer, inbound.Peer) = (inbound, outbound);
        (await remote._listener.Task).Notify(new InboundAssociation(inbound));
        return outbound;
    }

    /// <summary>Closes all connections. Call it on a running node to show its peers a killed process.</summary>
    public override Task<bool> Shutdown()
    {
        Listening.TryRemove(KeyOf(_address), out _);
        foreach (var end in _ends.Keys)
            end.Close();
        return Task.FromResult(true);
    }

    private static string KeyOf(Address address) => $"{address.Host}:{address.Port}";

    private sealed class End : AssociationHandle
    {
        private readonly InMemoryTransport _local;
        private readonly InMemoryTransport _remote;
        private readonly Queue<IHandleEvent> _received = new();
        private volatile bool _isClosed;

        public End(InMemoryTransport local, InMemoryTransport remote)
            : base(local._address, remote._address)
        {
            (_local, _remote) = (local, remote);
            local._ends[this] = true;
            _ = ReadHandlerSource.Task.ContinueWith(
                _ => Deliver(),
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default
            );
        }

        public End Peer { get; set; } = null!;

        public override bool Write(ByteString payload)
        {
            // A node's first frame is its handshake, which is the same on every connection.
            _local._handshake ??= ByteString.CopyFrom(payload.Span);

            // The sender may reuse its buffer.
            if (!_isClosed && !_local.LosesFrames)
                Peer.Receive(new InboundPayload(ByteString.CopyFrom(payload.Span)));
            return !_isClosed;
        }

        [Obsolete("Akka.Remote calls this through the overload that takes a reason.")]
        public override void Disassociate() => Close();

        public void Close()
        {
            _isClosed = true;
            if (_local._ends.TryRemove(this, out _))
                Peer.Receive(new Disassociated(DisassociateInfo.Unknown));
        }

        public void Deliver()
        {
            lock (_received)
            {
                while (
                    ReadHandlerSource.Task.IsCompleted && !_local._unreachable.ContainsKey(_remote) && _received.TryDequeue(out var next)
                )
                    ReadHandlerSource.Task.Result.Notify(next);
            }
        }

        private void Receive(IHandleEvent received)
        {
            lock (_received)
                _received.Enqueue(received);
            Deliver();
        }
    }
}
