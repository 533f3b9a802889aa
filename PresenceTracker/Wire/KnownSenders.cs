using System.Collections.Concurrent;

namespace PresenceTracker.Wire;

/// <summary>
/// Supports the brief gossip encoding, in which a hash replaces the sender's node id. Maps hashes to peers, and records which peers
/// accept that encoding from this node. Thread-safe.
/// </summary>
/// <remarks>With shared acknowledgements (<c>PushReceipts</c>) and fewer digests (<c>DigestRounds</c>), it halves the traffic.</remarks>
internal sealed class KnownSenders
{
    private readonly ConcurrentDictionary<ulong, NodeId> _byHash = new();
    private readonly ConcurrentDictionary<NodeId, bool> _briefPeers = new();

    /// <summary>Stands for any unknown sender. No real node has this id, because its address is not valid.</summary>
    public static NodeId Unknown { get; } = new("", default);

    public static ulong HashOf(NodeId node) =>
        StableHash.Of(StableHash.Of(node.Address), node.Incarnation.Counter, node.Incarnation.ProcessId);

    public void Add(NodeId peer) => _byHash[HashOf(peer)] = peer;

    public void Remove(NodeId peer)
    {
        _byHash.TryRemove(HashOf(peer), out _);
        _briefPeers.TryRemove(peer, out _);
    }

    /// <summary>Records that a known peer accepts the brief encoding, if its message announces that.</summary>
    public void OnReceived(GossipEnvelope envelope)
    {
        if (envelope.AcceptsBriefEncoding && _byHash.GetValueOrDefault(HashOf(envelope.From)) == envelope.From)
            _briefPeers[envelope.From] = true;
    }

    public bool AcceptsBriefEncoding(NodeId peer) => _briefPeers.ContainsKey(peer);

    /// <summary>Goes back to the full encoding, because peers do not know the hash of this node's new id yet.</summary>
    public void OnSelfIdChanged() => _briefPeers.Clear();

    public NodeId Find(ulong hash) => _byHash.GetValueOrDefault(hash, Unknown);
}
