namespace PresenceTracker.Protocol.Messages;

/// <summary>Receives one peer's message batches (frames) in order, acknowledges them, and reassembles messages that span several.</summary>
/// <remarks>A stream is a numbered sequence of frames. The peer begins a new stream when it gives up on the frames in flight.</remarks>
internal sealed class Inbox(NodeId peer, DeliveryOptions options)
{
    private readonly List<ReadOnlyMemory<byte>> _parts = [];
    private ulong _stream;
    private ulong _sequence;
    private ulong _acknowledged;
    private int _partBytes;
    private int _unacknowledgedBytes;
    private bool _hasRequestedResend;

    // Whether the inbox is skipping the rest of a message whose beginning it dropped.
    private bool _isSkipping;

    public NodeId Peer { get; } = peer;

    /// <summary>The message groups, such as topics, that have subscribers on the peer. It sends their changes in the same stream.</summary>
    public PeerGroups Groups { get; } = new();

    /// <summary>Whether the peer is stopping, and all of its messages were delivered or reported as missed.</summary>
    public bool HasEnded { get; set; }

    /// <summary>When this node marked the peer down. Null while it is up. It outlives the peer's removal.</summary>
    public MonotonicTime? DownSince { get; set; }

    public bool OwesAck { get; private set; }

    /// <summary>Whether enough bytes have arrived to acknowledge them immediately.</summary>
    public bool IsAckDue => _unacknowledgedBytes >= options.WindowBytesMax / 4;

    /// <returns>The size in bytes of the messages that this frame completes.</returns>
    public int Receive(DeliveryMessage.Frame frame, List<DeliveryEffect> effects)
    {
        if (frame.Stream < _stream)
            return 0;

        if (frame.Stream > _stream)
        {
            if (frame.Sequence != 1)
            {
                RequestResend(frame.Stream, 0, effects);
                return 0;
            }

            if (_stream > 0)
                effects.Add(new DeliveryEffect.Interrupted(Peer));

            BeginStream(frame.Stream);
        }

        if (frame.Sequence != _sequence + 1)
        {
            // Either the frame is a duplicate because its acknowledgement was lost, or an earlier frame was lost.
            if (frame.Sequence <= _sequence)
                OwesAck = true;
            else
                RequestResend(_stream, _sequence, effects);
            return 0;
        }

        _sequence++;
        _hasRequestedResend = false;
        OwesAck = true;
        HasEnded |= frame.IsLast;
        if (frame.FollowsGap)
            effects.Add(new DeliveryEffect.MessagesMissed());
        return frame.Parts.Sum(part => Receive(part, effects));
    }

    /// <summary>Asks a newly known peer to resend, because this node ignored its frames until now.</summary>
    public void RequestIgnoredFrames(List<DeliveryEffect> effects) =>
        effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.Received(_stream, _sequence, IsMissing: true)));

    public void Acknowledge(List<DeliveryEffect> effects)
    {
        OwesAck = false;
        _unacknowledgedBytes = 0;
        _acknowledged = _sequence;
        SendAck(effects);
    }

    /// <summary>Answers the peer's question whether all frames up to a number have arrived.</summary>
    /// <param name="hasRoom">Whether the peer may send more. If not, the previous acknowledgement is repeated as a sign of life.</param>
    public void Answer(DeliveryMessage.Ask ask, bool hasRoom, List<DeliveryEffect> effects)
    {
        if (ask.Stream < _stream)
            return;

        var sequence = ask.Stream == _stream ? _sequence : 0;
        if (sequence < ask.Sequence)
        {
            effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.Received(ask.Stream, sequence, IsMissing: true)));
        }
        else if (hasRoom)
        {
            Acknowledge(effects);
        }
        else
        {
            SendAck(effects);
        }
    }

    /// <summary>Drops an incomplete message. Keeps the position, to detect duplicates, and the groups, which are not resent.</summary>
    public void OnPeerGone()
    {
        _isSkipping |= _partBytes > 0;
        ClearParts();
    }

    private void SendAck(List<DeliveryEffect> effects) =>
        effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.Received(_stream, _acknowledged, IsMissing: false)));

    private void BeginStream(ulong stream)
    {
        _stream = stream;
        _sequence = _acknowledged = 0;
        _hasRequestedResend = false;
        _isSkipping = false;
        ClearParts();
    }

    private void RequestResend(ulong stream, ulong sequence, List<DeliveryEffect> effects)
    {
        if (_hasRequestedResend)
            return;

        _hasRequestedResend = true;
        effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.Received(stream, sequence, IsMissing: true)));
    }

    private int Receive(MessagePart part, List<DeliveryEffect> effects)
    {
        _unacknowledgedBytes += part.Content.Length;
        _isSkipping &= part.StartsAt > 0;
        if (_isSkipping)
            return 0;

        if (part.StartsAt != _partBytes)
            return Reject(DeliveryViolation.BrokenMessage, effects);

        if ((long)part.StartsAt + part.Content.Length + part.RestBytes > options.MessageBytesMax)
            return Reject(DeliveryViolation.MessageTooLong, effects);

        if (_partBytes == 0 && part.RestBytes == 0)
            return Deliver(part.Content, part.IsGroupNews, effects);

        // Join the parts only after the last one, so that no memory is allocated for bytes that have not arrived.
        _parts.Add(part.Content);
        _partBytes += part.Content.Length;
        if (part.RestBytes > 0)
            return 0;

        var whole = new byte[_partBytes];
        var at = 0;
        foreach (var content in _parts)
        {
            content.CopyTo(whole.AsMemory(at));
            at += content.Length;
        }

        ClearParts();
        return Deliver(whole, part.IsGroupNews, effects);
    }

    // Drops the incomplete message, so its later parts are rejected too.
    private int Reject(DeliveryViolation violation, List<DeliveryEffect> effects)
    {
        ClearParts();
        effects.Add(new DeliveryEffect.ReportViolation(violation, Peer));
        return 0;
    }

    private int Deliver(ReadOnlyMemory<byte> content, bool isGroupUpdate, List<DeliveryEffect> effects)
    {
        if (isGroupUpdate)
        {
            if (GroupUpdate.Read(content.Span) is not { } update)
                return Reject(DeliveryViolation.BrokenMessage, effects);

            Groups.Apply(update);
            effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.GroupsKnown(update.Version)));
            return 0;
        }

        effects.Add(new DeliveryEffect.Deliver(Peer, content));
        return content.Length;
    }

    private void ClearParts()
    {
        _parts.Clear();
        _partBytes = 0;
    }
}
