using System.Collections.Concurrent;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Remote.Transport;

namespace PresenceTracker.Redis;

/// <summary>
/// A node's open associations (Akka.Remote connections). Routes each frame to one. Thread-safe, and independent of Redis.
/// </summary>
/// <param name="publish">Sends a message to the node with that host. It must not block, and may lose the message.</param>
internal sealed class AssociationTable(Address self, Action<string, byte[]> publish)
{
    // By default, Redis disconnects a subscriber whose backlog exceeds 32 MiB, or stays above 8 MiB for a minute.
    private const int BacklogBytesMax = 6 * 1024 * 1024;

    // Two nodes that connect at the same time have two associations, and closed ones linger for a few seconds.
    private const int AssociationsMax = 4 * WireLimits.NodesMax;

    private readonly ConcurrentDictionary<ulong, Association> _open = new();
    private int _count;

    /// <summary>Receives the associations that other nodes open. They are rejected until it is set.</summary>
    public IAssociationEventListener? Listener { get; set; }

    /// <summary>
    /// How many bytes each association may have in flight. A receiver has about as many associations as this node, so all its senders
    /// together stay within its backlog.
    /// </summary>
    public int WindowBytes => BacklogBytesMax / Math.Max(2, Volatile.Read(ref _count));

    /// <summary>Returns without waiting for the peer. If the peer does not respond, Akka.Remote's handshake times out.</summary>
    public Association Open(Address remote)
    {
        var association = Add(BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))), remote);
        Send(association.Peer, FrameKind.Open, association.Id);
        return association;
    }

    public void Receive(Frame frame)
    {
        if (_open.TryGetValue(frame.Association, out var association))
        {
            if (association.Peer == frame.Sender && frame.Kind != FrameKind.Open)
                association.Receive(frame);
        }
        else if (frame.Kind == FrameKind.Open && Listener is { } listener && _count < AssociationsMax)
        {
            listener.Notify(new InboundAssociation(Add(frame.Association, self.WithHost(frame.Sender))));
        }
        else if (frame.Kind != FrameKind.Close)
        {
            // The sender has missed our Close, or we have missed its Open.
            Send(frame.Sender, FrameKind.Close, frame.Association);
        }
    }

    public void Send(string peer, FrameKind kind, ulong association, uint number = 0, ReadOnlySpan<byte> payload = default) =>
        publish(peer, Frame.Encode(kind, self.Host!, association, number, payload));

    public void Remove(Association association)
    {
        _open.TryRemove(association.Id, out _);
        Interlocked.Decrement(ref _count);
    }

    public void CloseAll()
    {
        Listener = null;
        foreach (var association in _open.Values)
            association.Close();
    }

    private Association Add(ulong id, Address remote)
    {
        Interlocked.Increment(ref _count);
        return _open[id] = new Association(this, id, self, remote);
    }
}
