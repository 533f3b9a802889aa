using System.Net.Sockets;
using Akka.Event;
using Akka.Remote;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Transport;

/// <summary>
/// Reports the nodes that Akka.Remote has quarantined, in an actor system whose connections the tracker does not own. Akka.Remote sends
/// them nothing until one side restarts. This actor probes their ports, and lists the live ones in <see cref="Quarantines"/>.
/// </summary>
internal sealed class QuarantineActor : ReceiveActor, IWithTimers
{
    public const string Name = "quarantines";

    // Akka.Remote also quarantines nodes that Akka.Cluster removed or that restarted. Membership reports those within this time.
    private static readonly TimeSpan FirstCheckDelay = TimeSpan.FromSeconds(5);

    // Keep checking, so that the report disappears after an operator restarts the other process.
    private static readonly TimeSpan RecheckInterval = TimeSpan.FromMinutes(1);

    private readonly NodeDirectory _nodes;
    private readonly PeerPorts _ports;
    private readonly Quarantines _quarantines;
    private readonly ILogger _log = Context.GetLogger().AsLogger();

    public QuarantineActor(NodeDirectory nodes, PeerPorts ports, Quarantines quarantines)
    {
        (_nodes, _ports, _quarantines) = (nodes, ports, quarantines);
        Receive<QuarantinedEvent>(quarantine => OnQuarantined(quarantine.Address));
        Receive<ThisActorSystemQuarantinedEvent>(quarantine => OnQuarantined(quarantine.RemoteAddress));
        Receive<CheckDue>(quarantine => ProbeAsync(quarantine.Address).PipeTo(Self, success: result => new Probed(quarantine, result)));
        Receive<Probed>(OnProbed);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(QuarantinedEvent));
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
    }

    protected override void PostStop() => Context.System.EventStream.Unsubscribe(Self);

    private void OnQuarantined(Address remote)
    {
        var check = new CheckDue($"{remote.Host}:{remote.Port}");
        _ports.Quarantined(check.Address); // Until it is connected again, the tracker only rarely tries to send there.
        if (!Timers.IsTimerActive(check))
            Timers.StartSingleTimer(check, check, FirstCheckDelay);
    }

    // If the port cannot be probed, the node counts as alive.
    private Task<SocketError> ProbeAsync(string address) =>
        _ports.CanProbe(((ExtendedActorSystem)Context.System).Provider.DefaultAddress)
            ? _ports.DialAsync(address)
            : Task.FromResult(SocketError.Success);

    // Reports only live processes, because only then do two nodes list different presences. Akka.Remote also quarantines a dead process
    // that was watched. A node is "known" while the membership lists it.
    private void OnProbed(Probed probed)
    {
        var address = probed.Quarantine.Address;
        var known = _nodes.Nodes.Select(node => node.Record.Node).FirstOrDefault(node => node.Address == address);

        // IsOpen means that a connection exists, which the quarantined process cannot have: a new one has taken the address.
        if (probed.Result != SocketError.Success || _ports.IsOpen(address))
        {
            _quarantines.Remove(address);
        }
        else if (known is not null && _quarantines.Add(known))
        {
            _log.PeerQuarantined(address);
        }

        // Stop if the process has ended or been replaced, or if there is no node to report. A timeout proves nothing, so check again.
        var isOver =
            probed.Result == SocketError.ConnectionRefused
            || _ports.IsOpen(address)
            || (known is null && !_quarantines.Processes.ContainsKey(address));
        if (!isOver)
            Timers.StartSingleTimer(probed.Quarantine, probed.Quarantine, RecheckInterval);
    }

    private sealed record CheckDue(string Address);

    private sealed record Probed(CheckDue Quarantine, SocketError Result);
}

/// <summary>
/// The nodes that Akka.Remote has quarantined, or that have quarantined this node. Each entry names a process, because a new process at the
/// same address is not quarantined. A quarantined node may still be up if other nodes reach it. Thread-safe.
/// </summary>
internal sealed class Quarantines
{
    private ImmutableSortedDictionary<string, ulong> _processes = ImmutableSortedDictionary.Create<string, ulong>(StringComparer.Ordinal);

    public ImmutableSortedDictionary<string, ulong> Processes => Volatile.Read(ref _processes);

    /// <returns>Whether the process was not listed yet.</returns>
    public bool Add(NodeId node) =>
        ImmutableInterlocked.Update(ref _processes, processes => processes.SetItem(node.Address, node.Incarnation.ProcessId));

    /// <summary>Removes an entry when its node leaves, or when a new process comes up at its address.</summary>
    public void Apply(MembershipEffect effect)
    {
        switch (effect)
        {
            case MembershipEffect.NodeUp(var record)
                when Processes.TryGetValue(record.Node.Address, out var process) && process != record.Node.Incarnation.ProcessId:
                Remove(record.Node.Address);
                break;
            case MembershipEffect.NodeRemoved(var node, Protocol.Presences.LeaveReason.NodeLeft):
                Remove(node.Address);
                break;
        }
    }

    public void Remove(string address) => ImmutableInterlocked.Update(ref _processes, processes => processes.Remove(address));
}
