using System.Collections.Concurrent;

namespace PresenceTracker.Wire;

/// <summary>
/// The traffic for each address that membership knows. All other senders share one entry, because a sender can claim any address.
/// Thread-safe.
/// </summary>
internal sealed class TrafficTable
{
    private readonly ConcurrentDictionary<string, PeerTraffic> _peers = new(StringComparer.Ordinal);

    /// <summary>The combined traffic of all addresses that are not known members.</summary>
    public PeerTraffic UnknownPeers { get; } = new();

    public IEnumerable<KeyValuePair<string, PeerTraffic>> Peers => _peers;

    public PeerTraffic Of(string address) => _peers.TryGetValue(address, out var traffic) ? traffic : UnknownPeers;

    public void Add(string address) => _peers.TryAdd(address, new PeerTraffic());

    public void Remove(string address) => _peers.TryRemove(address, out _);
}

/// <summary>The traffic counters for one peer, and the memory usage and load that it last reported. Thread-safe.</summary>
internal sealed class PeerTraffic
{
    private long _messagesSent;
    private long _bytesSent;
    private long _messagesReceived;
    private long _bytesReceived;

    public NodeTraffic Sent => new(Interlocked.Read(ref _messagesSent), Interlocked.Read(ref _bytesSent));

    public NodeTraffic Received => new(Interlocked.Read(ref _messagesReceived), Interlocked.Read(ref _bytesReceived));

    /// <summary>The working set of the peer's process in MiB; 0 if it has not been reported.</summary>
    public int MemoryMib { get; private set; }

    public bool IsOverloaded { get; private set; }

    public void Receive(MembershipEnvelope envelope)
    {
        CountReceived(envelope.Bytes);
        if (envelope.MemoryMib > 0)
            MemoryMib = envelope.MemoryMib;
        if (envelope.Message is MembershipMessage.Ack)
            IsOverloaded = envelope.IsOverloaded;
    }

    public void CountSent(int bytes)
    {
        Interlocked.Increment(ref _messagesSent);
        Interlocked.Add(ref _bytesSent, bytes);
    }

    public void CountReceived(int bytes)
    {
        Interlocked.Increment(ref _messagesReceived);
        Interlocked.Add(ref _bytesReceived, bytes);
    }
}
