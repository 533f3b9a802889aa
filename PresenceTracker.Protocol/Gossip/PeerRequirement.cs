namespace PresenceTracker.Protocol.Gossip;

/// <summary>Which nodes must respond before a node that finds no synced peer may start a new cluster.</summary>
internal enum PeerRequirement
{
    /// <summary>None: every wait times out.</summary>
    None,

    /// <summary>Any other node, unless this one is a seed itself. For a fixed list, which keeps naming nodes that are gone.</summary>
    AnyPeer,

    /// <summary>Every seed. For discovery, where several new nodes may reach each other, but not the running cluster.</summary>
    AllSeeds,
}
