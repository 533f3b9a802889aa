using System.Net;
using Akka.Event;
using Akka.Remote;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;
using PresenceTracker.Discovery;
using PresenceTracker.Messages;
using PresenceTracker.Protocol;
using PresenceTracker.Protocol.Collections;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Topology;
using PresenceTracker.Transport;
using PresenceTracker.Wire;

namespace PresenceTracker.Actors;

/// <summary>Runs the part that knows who is in the cluster, and looks up the seeds for it.</summary>
internal sealed class ReplicaMonitorActor : PartActor
{
    public const string Name = "monitor";

    // A seed that is dialled under two spellings at once keeps only the later connection, and loses the messages in flight on the other. So
    // the configured spelling gets this long to answer before the others are tried. The delay is well within the time allowed for the first
    // contact.
    private static readonly TimeSpan SpellingsAfter = TimeSpan.FromMilliseconds(700);

    private readonly RemotePeers _peers;
    private readonly MissingTrackers? _missing;
    private readonly MonitorPart _part;
    private readonly SeedSpellings _seeds;
    private readonly PeerConnections _connections;
    private readonly NodeOptions _options;
    private readonly SeedLookUps _lookUps;
    private Discovered _found;
    private readonly ILogger _log = Context.GetLogger().AsLogger();
    private readonly MembershipLog _nodes = new(Context.System);

    public ReplicaMonitorActor(NodeRuntime runtime, NodeOptions options)
        : this(runtime, options, Dns.GetHostAddressesAsync) { }

    /// <param name="resolve">Resolves a seed's host name to its addresses.</param>
    public ReplicaMonitorActor(NodeRuntime runtime, NodeOptions options, Func<string, Task<IPAddress[]>> resolve)
        : base(runtime, Part.Monitor)
    {
        _options = options;
        _missing = runtime.Settings.IsInAkkaCluster ? new MissingTrackers(Self) : null;
        _peers = new RemotePeers((ExtendedActorSystem)Context.System, runtime.Ports, runtime.FormerNodes, Name, _missing);
        _part = new MonitorPart(options.Membership, runtime.StartedAs, new Prng(options.Seed));
        _seeds = new SeedSpellings(options.Membership.Seeds, runtime.StartedAs.Address, options.Membership.AddressesMax);
        _lookUps = new SeedLookUps(_seeds, resolve, _log, runtime.StartedAs.Address, runtime.Ports.Resolver.Family);
        _connections = new PeerConnections(
            (ExtendedActorSystem)Context.System,
            _peers,
            runtime.StartedAs.Address,
            options.Membership.AddressesMax
        );
        _found = new Discovered([], options.Membership.AwaitsMoreSeeds);
    }

    protected override void PreStart()
    {
        // Akka.Remote quarantines a process for good once another has used its address. In systems that are not ours it has more reasons:
        // see QuarantineActor.
        if (PresenceConfig.RefusesSystemMessages(Context.System.Settings.Config))
            Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));

        Context.System.EventStream.Subscribe(Self, typeof(AssociationEvent));
        Handle(new MembershipInput.Started());
        _lookUps.Begin(Self);
        Timers.StartPeriodicTimer(nameof(LookUpDue), new LookUpDue(), _options.DiscoveryInterval);
        if (_options.ClusterRole is { } role)
        {
            var self = Runtime.StartedAs.Address;
            Context.ActorOf(
                Props.Create(() => new ClusterPeersActor(self, role)).WithDeploy(Deploy.Local).WithDispatcher(_options.Dispatcher),
                ClusterPeersActor.Name
            );
        }

        if (!_options.Discoveries.IsEmpty)
        {
            var discovery = new DiscoveryOptions(
                _options.Discoveries,
                _options.DiscoveryInterval,
                Runtime.StartedAs.Address,
                _options.Membership.AddressesMax
            );
            Context.ActorOf(
                Props
                    .Create(() => new DiscoveryActor(Runtime.Metrics, discovery))
                    .WithDeploy(Deploy.Local)
                    .WithDispatcher(_options.Dispatcher),
                DiscoveryActor.Name
            );
        }
    }

    // A crash of a child stops the node, like a crash of any other actor except a shard.
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Escalate);

    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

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
                Runtime.FormerNodes.Heard(envelope);
                Runtime.Ports.Heard(envelope.FromAddress);
                _connections.Heard(envelope.FromAddress, envelope.Message);
                if (envelope.Message is MembershipMessage.Welcome welcome)
                    Tell(Part.Delivery, new DeliveryCommand.Expect(welcome.Members));
                Handle(new MembershipInput.MessageReceived(envelope.FromAddress, envelope.Message));
                break;
            case ActorIdentity answer:
                _missing?.Take(answer);
                break;
            case AssociatedEvent opened:
                Runtime.Ports.Connected($"{opened.RemoteAddress.Host}:{opened.RemoteAddress.Port}");
                break;
            case DisassociatedEvent or AssociationErrorEvent:
                LookAfter(((AssociationEvent)message).RemoteAddress);
                break;
            case ThisActorSystemQuarantinedEvent:
                Handle(new MembershipInput.Supplanted());
                break;
            case Discovered found:
                _found = found with { Addresses = _seeds.Find(found.Addresses) };
                Handle(Seeds());
                _lookUps.Begin(Self);
                break;
            case SeedLookUps.Resolved resolved:
                _lookUps.Take(resolved);
                Schedule(new SpellingsDue(resolved), SpellingsAfter);
                break;
            case SeedLookUps.Unresolved unresolved:
                _lookUps.Take(unresolved);
                break;
            case SpellingsDue due when _seeds.Resolved(due.Seed.Seed, due.Seed.Addresses):
                Handle(Seeds());
                break;
            case LookUpDue:
                _lookUps.Begin(Self);
                break;
            case SpellingsDue or AssociationEvent:
                break;
            default:
                if (Admit(message))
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
            case MembershipEffect.Announceable:
                foreach (var seed in _seeds.Silent)
                {
                    _log.SeedNotResponding(seed);
                }

                break;
            case MembershipEffect.NodeUp or MembershipEffect.NodeReturned or MembershipEffect.NodeDown or MembershipEffect.NodeRemoved:
                TakeStock();
                break;
        }

        base.Tell(other, message);
    }

    public override void Carry(object effect)
    {
        switch (effect)
        {
            case MembershipEffect.SendMessage(var address, var message):
                Runtime.Metrics.MembershipSent(message);
                _connections.Asked(address, message);
                if (message is MembershipMessage.PingRequest probe)
                    Tell(Part.Delivery, new DeliveryInput.CheckLink(probe.Target));
                _peers.Tell(
                    address,
                    MembershipEnvelope.Of(Runtime.StartedAs.Address, message) with
                    {
                        Traffic = Runtime.Traffic.Of(address),
                        TakesBrief = !Runtime.FormerNodes.Contains(address),
                    }
                );
                break;
            case MembershipEffect.ReportViolation(var violation):
                Runtime.Metrics.MembershipViolated(violation);
                _nodes.Write(violation);
                break;
            default:
                base.Carry(effect);
                break;
        }
    }

    private void Handle(MembershipInput input) => _part.Receive(input, this);

    private void LookAfter(Address? remote)
    {
        if (remote is { Host: { } host, Port: { } port } && $"{host}:{port}" is var address)
        {
            Runtime.Ports.Disconnected(address);
            Handle(new MembershipInput.PeerUnreachable(address));
            Tell(Part.Overlay, new TopologyInput.PeerUnreachable(address));
        }
    }

    private MembershipInput.SeedsChanged Seeds() =>
        new([.. _seeds.All.Union(_found.Addresses, StringComparer.Ordinal).Take(_options.Membership.AddressesMax)], _found.AwaitsMore);

    private void TakeStock()
    {
        var members = _part.Core.Members.ToLookup(member => member.State, member => member.Node.Address);
        Runtime.Gauges.RemovedNodes(members[MemberState.Removed].Count());
        _nodes.LetIn(members[MemberState.Up]);
        if (_seeds.Met(members[MemberState.Up].Concat(members[MemberState.Suspect]).ToHashSet(StringComparer.Ordinal)))
            Self.Tell(Seeds());
    }

    private sealed record SpellingsDue(SeedLookUps.Resolved Seed);

    private sealed record LookUpDue;
}
