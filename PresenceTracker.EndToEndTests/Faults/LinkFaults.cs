using PresenceTracker.Simulator.Faults;
using PresenceTracker.Simulator.Histories;
using PresenceTracker.Tests.Cluster.Network;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Breaks the links of Hosts.</summary>
internal interface ILinkFaults
{
    /// <summary>Whether each pair of Hosts has its own link. If not, a fault cuts one Host off from all others.</summary>
    bool HasPairLinks { get; }

    /// <summary>Completes when the fault is over.</summary>
    Task BreakAsync(PlannedDisturbance fault);
}

/// <summary>Breaks direct connections in the proxies between Hosts.</summary>
internal sealed class ProxyLinkFaults(HostCluster cluster, ProxyNetwork network) : ILinkFaults
{
    public bool HasPairLinks => true;

    public async Task BreakAsync(PlannedDisturbance fault)
    {
        var host = cluster.Hosts[fault.Node];
        var port = PortOf(host);
        var peers = fault.Other is not { } end ? cluster.Hosts.Where(other => other != host) : [cluster.Hosts[end]];
        int[] others = [.. peers.Select(PortOf)];
        network.Partition(port, others, fault.Kind == DisturbanceKind.ResetLink ? PartitionKind.Reset : PartitionKind.Blackhole);
        await Pace.DelayAsync(fault.Duration);
        Array.ForEach(others, other => network.Heal(port, other));
    }

    private static int PortOf(HostProcess host) => new Uri($"tcp://{host.NodeAddress}").Port;
}
