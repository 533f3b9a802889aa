namespace PresenceTracker.Simulator.Network;

/// <summary>Keeps the broadcast envelopes. A payload is the envelope's index, padded to the size that it would have on the wire.</summary>
internal sealed class SimulatedPayloads
{
    private readonly List<Envelope> _kept = [];

    public ImmutableArray<byte> Put(Envelope envelope)
    {
        _kept.Add(envelope);
        var bytes = envelope switch
        {
            GossipEnvelope gossip => MessageSize.Of(gossip.Sender, gossip.Message),
            MembershipEnvelope membership => MessageSize.Of(membership.From.Address, membership.Message),
            _ => 0,
        };
        return [.. BitConverter.GetBytes(_kept.Count - 1), .. new byte[bytes]];
    }

    /// <summary>Returns a copy of the envelope, as a receiver would decode it.</summary>
    public Envelope Get(ImmutableArray<byte> payload) => _kept[BitConverter.ToInt32(payload.AsSpan())].Copy();
}
