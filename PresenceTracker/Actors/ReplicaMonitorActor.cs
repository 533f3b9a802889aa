using System.Net;
using Akka.Remote;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Discovery;
using PresenceTracker.Load;
using PresenceTracker.Messages;
using PresenceTracker.Protocol;
using PresenceTracker.Protocol.Collections;
using PresenceTracker.Protocol.Membership.FailureDetection;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Topology;
using PresenceTracker.Transport;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>
/// Tracks the members of the cluster and detects their failures. The decisions are in <see cref="MonitorPart"/>, which calls back
/// <c>Tell</c> to reach the node's other actors, and <c>Execute</c> for I/O. This actor feeds it with network events and
/// the addresses to contact: seeds, their IP addresses (aliases) and discovered ones. A link is a connection to a relay such as Redis.
/// </summary>
internal sealed class ReplicaMonitorActor : PartActor
{
    public const string Name = "monitor";

    // A seed that is contacted by name and by IP address at once keeps only the later connection, and loses the messages in flight on
    // the other. So the configured address gets this long to respond before its aliases are tried. The delay is well within the time
    // allowed for the first contact.
    private static readonly TimeSpan AliasDelay = TimeSpan.FromMilliseconds(700);

    // A displaced connection is closed after this time, unless a message or a new connection shows that the peer can reach this node.
    private static readonly TimeSpan ReconnectDelay = TimeSpan.FromMilliseconds(1500);

    private readonly RemotePeers _peers;
    private readonly TrackerProbe? _trackerProbe; // Asks an Akka.Cluster member whether it runs a tracker, before the handshake.
    private readonly MonitorPart _part;
    private readonly SeedAliases _seeds;
    private readonly SilentPeers _silentPeers; // Decides when a peer has not answered for so long that its connection is replaced.
    private readonly DisplacedConnections _displaced = new();
    private readonly ImmutableArray<IDiscovery> _discoveries;
    private readonly int _addressesMax;
    private readonly SeedResolver _seedResolver;
    private readonly Action<LoadSample> _onLoadSampled;
    private readonly LogThrottle _waitLog;
    private Discovered _discovered;
    private ImmutableArray<string> _unansweredSeeds = [];
    private bool _mayStartAlone;
    private readonly MembershipLog _membershipLog = new(Context.System);

    /// <param name="resolve">Resolves a seed's host name to its addresses; null to use DNS.</param>
    public ReplicaMonitorActor(NodeRuntime runtime, ImmutableArray<IDiscovery> discoveries, Func<string, Task<IPAddress[]>>? resolve = null)
        : base(runtime, Part.Monitor)
    {
        var (system, self) = ((ExtendedActorSystem)Context.System, runtime.StartedAs.Address);
        var options = OptionsOf(runtime.Settings, hasDiscovery: !discoveries.IsEmpty) with { DefaultPort = runtime.DefaultPort };
        (_discoveries, _addressesMax) = (discoveries, options.AddressesMax);
        _trackerProbe = runtime.Settings.IsInAkkaCluster ? new TrackerProbe(Self) : null;
        _peers = new RemotePeers(system, runtime.Ports, Name, _trackerProbe);
        _part = new MonitorPart(options, runtime.StartedAs, new Prng(runtime.RandomSeed)) { Clock = runtime.LeaseClock };
        _seeds = new SeedAliases(options.Seeds, self, _addressesMax);
        _seedResolver = new SeedResolver(_seeds, resolve ?? Dns.GetHostAddressesAsync, Log, self, runtime.Ports.Resolver.Family);
        _silentPeers = new SilentPeers(self, _addressesMax);
        _waitLog = new LogThrottle(runtime.SystemClock) { Interval = TimeSpan.FromMinutes(1) };
        _discovered = Discovered.Pending(discoveries);
        runtime.PeerWait.SetPendingLookups(_discovered.PendingLookups);

        // Not a timer of this actor: in an application's actor system, those need the thread pool.
        var (monitor, overloadLog) = (Self, new OverloadLog(runtime.Load, runtime.Settings.OverloadProtection, Log, runtime.SystemClock));
        _onLoadSampled = sample =>
        {
            if (sample.Delay >= ReadDelay.Min)
                monitor.Tell(new MembershipInput.Stalled(sample.Delay), ActorRefs.NoSender);
            overloadLog.Write(sample);
        };
    }

    public static MembershipOptions OptionsOf(PresenceSettings settings, bool hasDiscovery = false) =>
        new()
        {
            ClusterName = settings.ClusterName,
            ShardCount = settings.ShardCount,
            Seeds = settings.Seeds,
            AwaitsMoreSeeds = hasDiscovery || settings.IsInAkkaCluster,
            UsesAkkaCluster = settings.IsInAkkaCluster,
            HandsLeasesOver = settings.LeaseHandover,
            Token = settings.Token,
            AllowsNodesWithoutToken = settings.AllowNodesWithoutToken,
            Swim = new SwimOptions
            {
                ProtocolPeriod = settings.ProtocolPeriod,
                ProbeTimeout = settings.ProbeTimeout,
                IndirectProbes = settings.IndirectProbes,
                SuspicionAlpha = settings.SuspicionAlpha,
                SuspicionBeta = settings.SuspicionBeta,
                TransmitMultiplier = settings.TransmitMultiplier,
                LocalHealthMax = settings.LocalHealthMax,
            },
            RemovedAfter = settings.RemovedAfter,
        };

    protected override void PreStart()
    {
        // In an actor system that only runs the tracker, a quarantine means that another process has taken this node's address. In an
        // application's system it can have other causes, which QuarantineActor handles.
        if (PresenceConfig.RefusesSystemMessages(Context.System.Settings.Config))
            Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));

        Context.System.EventStream.Subscribe(Self, typeof(AssociationEvent));
        Handle(new MembershipInput.Started());
        CheckMayStartAlone();
        Runtime.Load.MeasuringPresences += Runtime.EstimatePresenceBytes;
        Runtime.Load.Sampled += _onLoadSampled;
        if (Runtime.Ports.Link is { } link)
        {
            var monitor = Self;
            link.Changed += () => monitor.Tell(new LinkCheckDue(link), ActorRefs.NoSender);
            link.Degraded += () => monitor.Tell(new MembershipInput.LinkDegraded(), ActorRefs.NoSender);
            Handle(new MembershipInput.LinkChanged(link.IsConnected));
        }

        _seedResolver.Begin(Self);
        var (settings, self) = (Runtime.Settings, Runtime.StartedAs.Address);
        Timers.StartPeriodicTimer(nameof(ResolveSeedsDue), new ResolveSeedsDue(), settings.DiscoveryInterval);
        if (settings is { IsInAkkaCluster: true, ClusterRole: { } role })
            StartChild(Props.Create(() => new ClusterPeersActor(self, role)), ClusterPeersActor.Name);

        if (!_discoveries.IsEmpty)
        {
            var discovery = new DiscoveryOptions(_discoveries, settings.DiscoveryInterval, self, _addressesMax)
            {
                WaitsForPeers = settings.WaitForPeers,
            };
            StartChild(Props.Create(() => new DiscoveryActor(Runtime.Metrics, discovery)), DiscoveryActor.Name);
        }
    }

    // A crash of a child stops the node, like a crash of any other actor except a shard (which stores presences).
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    protected override void PostStop()
    {
        Runtime.Load.MeasuringPresences -= Runtime.EstimatePresenceBytes;
        Runtime.Load.Sampled -= _onLoadSampled;
        Context.System.EventStream.Unsubscribe(Self);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case MembershipInput input:
                Handle(input);
                break;
            case MembershipEnvelope envelope:
                Runtime.Traffic.Of(envelope.FromAddress).Receive(envelope);
                Runtime.Metrics.MembershipReceived(envelope.Message);
                Runtime.Ports.OnReceived(envelope.FromAddress); // Ports tests a peer's port before a send, unless it is known to be open.
                _silentPeers.OnReceived(envelope.FromAddress, envelope.Message);
                if (envelope.Message is not MembershipMessage.Announcement) // Other nodes may have relayed an announcement.
                    Timers.Cancel(new ReconnectDue(envelope.FromAddress));
                if (envelope.Message is MembershipMessage.Welcome welcome)
                    Tell(Part.Delivery, new DeliveryCommand.Expect(welcome.Members)); // A new node's sends wait for these members.
                Handle(new MembershipInput.MessageReceived(envelope.FromAddress, envelope.Message));
                break;
            case ActorIdentity answer:
                _trackerProbe?.OnIdentity(answer);
                CheckMayStartAlone();
                break;
            case AssociationEvent { RemoteAddress: { Host: { } host, Port: { } port } } change:
                OnConnectionChanged($"{host}:{port}", change);
                break;
            case ReconnectDue(var address):
                _displaced.OnReconnecting(address);
                _peers.Reconnect(address);
                break;
            case ThisActorSystemQuarantinedEvent:
                Handle(new MembershipInput.AddressTakenOver());
                break;
            case LinkCheckDue(var link):
                Handle(new MembershipInput.LinkChanged(link.IsConnected));
                break;
            case Discovered found:
                // The addresses of nodes behind a link are not DNS names, so there is nothing to resolve.
                _discovered = Runtime.Ports.Link is null ? found with { Addresses = _seeds.SetDiscovered(found.Addresses) } : found;
                Handle(CurrentSeeds());
                Runtime.PeerWait.SetPendingLookups(found.PendingLookups);
                _seedResolver.Begin(Self);
                break;
            case SeedResolver.Resolved resolved:
                _seedResolver.OnResolved(resolved);
                Schedule(new AliasesDue(resolved), AliasDelay);
                break;
            case SeedResolver.Unresolved unresolved:
                _seedResolver.OnUnresolved(unresolved);
                break;
            case AliasesDue due when _seeds.Resolved(due.Seed.Seed, due.Seed.Addresses):
                Handle(CurrentSeeds()); // The condition has stored the aliases, and they changed the addresses to contact.
                CheckMayStartAlone();
                break;
            case ResolveSeedsDue:
                _seedResolver.Begin(Self);
                if (Runtime.PeerWait.Reason is { } reason && _waitLog.ShouldLog(reason))
                    Log.WaitingForPeers(Runtime.StartedAs.Address, reason);
                break;
            case AliasesDue or AssociationEvent:
                break;
            default:
                if (ValidateMessageType(message))
                    throw new InvariantViolationException(
                        $"The replica monitor received a message that it does not handle: {message.GetType()}."
                    );
                break;
        }
    }

    public override void Tell(Part other, object message)
    {
        switch (message)
        {
            case MembershipEffect.IdentityConfirmed:
                foreach (var seed in _seeds.Silent)
                {
                    Log.SeedNotResponding(seed);
                }

                break;
            case MembershipEffect.NodeLive or MembershipEffect.NodeDown or MembershipEffect.NodeRemoved:
                RefreshMembers();
                break;
            case MembershipEffect.SeedsContacted(var unanswered):
                _unansweredSeeds = unanswered;
                Runtime.PeerWait.SetUnansweredSeeds(unanswered);
                break;
            case MembershipEffect.PeerStalled:
                Runtime.Load.OnPeerStalled();
                break;
        }

        base.Tell(other, message);
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case MembershipEffect.SendMessage(var address, var message):
                Runtime.Metrics.MembershipSent(message);
                if (_silentPeers.OnSending(address, message, Context.System.Scheduler.MonotonicClock))
                    _peers.Reconnect(address);
                if (message is MembershipMessage.PingRequest probe)
                    Tell(Part.Delivery, new DeliveryInput.CheckLink(probe.Target)); // Target missed a ping, so test delivery to it too.
                _peers.Tell(address, EnvelopeFor(address, message));
                break;
            case MembershipEffect.ReportViolation(var violation):
                Runtime.Metrics.MembershipViolated(violation);
                _membershipLog.Write(violation);
                break;
            default:
                base.Execute(effect);
                break;
        }
    }

    private static void StartChild(Props props, string name) =>
        Context.ActorOf(props.WithDeploy(Deploy.Local).WithDispatcher(PresenceConfig.Dispatcher), name);

    private void Handle(MembershipInput input) => _part.Receive(input, this);

    // As in Cassandra, a node among its own seeds may start a cluster. So may one whose Akka.Cluster has no other tracker.
    private void CheckMayStartAlone()
    {
        var isOnlyTracker = _trackerProbe is not null && !_unansweredSeeds.IsEmpty && _unansweredSeeds.All(_trackerProbe.HasNoTracker);
        if (!_mayStartAlone && (_seeds.IncludesSelf || isOnlyTracker))
        {
            _mayStartAlone = true;
            Tell(Part.Coordinator, new MembershipEffect.MayStartAlone());
        }
    }

    private MembershipEnvelope EnvelopeFor(string address, MembershipMessage message) =>
        new(Runtime.StartedAs.Address, message)
        {
            Traffic = Runtime.Traffic.Of(address),
            MemoryMib = message is MembershipMessage.Ack ? (int)(Environment.WorkingSet >> 20) : 0,
            IsOverloaded = Runtime.Load.Latest.IsOverloaded,
        };

    private void OnConnectionChanged(string address, AssociationEvent change)
    {
        Timers.Cancel(new ReconnectDue(address));
        if (change is AssociatedEvent)
        {
            _displaced.OnOpened(address, change.IsInbound);
            Runtime.Ports.Connected(address);
        }
        else
        {
            if (_displaced.OnClosed(address, change.IsInbound))
                Schedule(new ReconnectDue(address), ReconnectDelay);
            Runtime.Ports.Disconnected(address);
            Handle(new MembershipInput.PeerUnreachable(address));
            Tell(Part.Overlay, new TopologyInput.PeerUnreachable(address));
        }
    }

    private MembershipInput.SeedsChanged CurrentSeeds() =>
        new([.. _seeds.All.Union(_discovered.Addresses, StringComparer.Ordinal).Take(_addressesMax)], _discovered.AwaitsMore);

    private void RefreshMembers()
    {
        var members = _part.Core.Members.ToLookup(member => member.State, member => member.Node.Address);
        Runtime.Gauges.RemovedNodeCount = members[MemberState.Removed].Count();
        _membershipLog.OnAdmitted(members[MemberState.Up]);
        if (_seeds.SetLiveNodes(members[MemberState.Up].Concat(members[MemberState.Suspect]).ToHashSet(StringComparer.Ordinal)))
            Self.Tell(CurrentSeeds()); // A seed is live at one alias, so its other aliases were dropped.
    }

    private sealed record AliasesDue(SeedResolver.Resolved Seed);

    private sealed record LinkCheckDue(INodeLink Link);

    private sealed record ReconnectDue(string Address);

    private sealed record ResolveSeedsDue;
}
