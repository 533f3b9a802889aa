namespace PresenceTracker.Protocol.Messages;

/// <summary>Keeps the position in the stream of one peer, and the parts of an incomplete message.</summary>
internal sealed class Inbox(NodeId peer, DeliveryOptions options)
{
    private readonly List<ReadOnlyMemory<byte>> _parts = [];
    private ulong _stream;
    private ulong _sequence;
    private ulong _reported;
    private int _partBytes;
    private int _unreportedBytes;
    private bool _hasAskedAgain;

    // Whether the inbox is skipping the rest of a message whose beginning it dropped.
    private bool _isSkipping;

    public NodeId Peer { get; } = peer;

    public PeerGroups Groups { get; } = new();

    /// <summary>Whether the inbox owes the peer an acknowledgement.</summary>
    public bool HasNews { get; private set; }

    /// <summary>Whether enough bytes have arrived to acknowledge them immediately.</summary>
    public bool IsDue => _unreportedBytes >= options.WindowBytesMax / 4;

    /// <returns>The size in bytes of the messages that this frame completes.</returns>
    public int Take(DeliveryMessage.Frame frame, List<DeliveryEffect> effects)
    {
        if (frame.Stream < _stream)
            return 0;

        if (frame.Stream > _stream)
        {
            if (frame.Sequence != 1)
            {
                AskAgain(frame.Stream, 0, effects);
                return 0;
            }

            if (_stream > 0)
                effects.Add(new DeliveryEffect.Interrupted(Peer));

            Begin(frame.Stream);
        }

        if (frame.Sequence != _sequence + 1)
        {
            // Either the frame is a duplicate because its acknowledgement was lost, or an earlier frame was lost.
            if (frame.Sequence <= _sequence)
                HasNews = true;
            else
                AskAgain(_stream, _sequence, effects);
            return 0;
        }

        _sequence++;
        _hasAskedAgain = false;
        HasNews = true;
        return frame.Parts.Sum(part => Take(part, effects));
    }

    /// <summary>Asks a newly known peer to resend, because this node ignored its frames until now.</summary>
    public void AnnounceSelf(List<DeliveryEffect> effects) =>
        effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.Received(_stream, _sequence, IsMissing: true)));

    public void Report(List<DeliveryEffect> effects)
    {
        HasNews = false;
        _unreportedBytes = 0;
        _reported = _sequence;
        Repeat(effects);
    }

    /// <param name="hasRoom">
    /// Whether the peer may send more. If not, the inbox repeats its last acknowledgement, which shows that this node is alive.
    /// </param>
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
            Report(effects);
        }
        else
        {
            Repeat(effects);
        }
    }

    /// <summary>
    /// The peer is gone. Keeps only the stream position, to detect duplicates, and the groups, which the peer does not resend.
    /// </summary>
    public void Rest()
    {
        _isSkipping |= _partBytes > 0;
        Forget();
    }

    private void Repeat(List<DeliveryEffect> effects) =>
        effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.Received(_stream, _reported, IsMissing: false)));

    private void Begin(ulong stream)
    {
        _stream = stream;
        _sequence = _reported = 0;
        _hasAskedAgain = false;
        _isSkipping = false;
        Forget();
    }

    private void AskAgain(ulong stream, ulong sequence, List<DeliveryEffect> effects)
    {
        if (_hasAskedAgain)
            return;

        _hasAskedAgain = true;
        effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.Received(stream, sequence, IsMissing: true)));
    }

    private int Take(MessagePart part, List<DeliveryEffect> effects)
    {
        _unreportedBytes += part.Content.Length;
        _isSkipping &= part.StartsAt > 0;
        if (_isSkipping)
            return 0;

        if (part.StartsAt != _partBytes)
            return Refuse(DeliveryViolation.BrokenMessage, effects);

        if ((long)part.StartsAt + part.Content.Length + part.RestBytes > options.MessageBytesMax)
            return Refuse(DeliveryViolation.MessageTooLong, effects);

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

        Forget();
        return Deliver(whole, part.IsGroupNews, effects);
    }

    // Drops the incomplete message, so its later parts are rejected too.
    private int Refuse(DeliveryViolation violation, List<DeliveryEffect> effects)
    {
        Forget();
        effects.Add(new DeliveryEffect.ReportViolation(violation, Peer));
        return 0;
    }

    private int Deliver(ReadOnlyMemory<byte> content, bool isGroupNews, List<DeliveryEffect> effects)
    {
        if (isGroupNews)
        {
            if (GroupNews.Read(content.Span) is not { } news)
                return Refuse(DeliveryViolation.BrokenMessage, effects);

            Groups.Apply(news);
            effects.Add(new DeliveryEffect.SendMessage(Peer, new DeliveryMessage.GroupsKnown(news.Version)));
            return 0;
        }

        effects.Add(new DeliveryEffect.Deliver(Peer, content));
        return content.Length;
    }

    private void Forget()
    {
        _parts.Clear();
        _partBytes = 0;
    }
}
