namespace PresenceTracker.Protocol.Messages;

/// <summary>Holds the messages that are queued for one peer or in flight to it.</summary>
/// <param name="streams">
/// Numbers the streams to all peers, because a peer that returns with a higher incarnation may remember earlier streams.
/// </param>
internal sealed class Outbox(NodeId peer, DeliveryOptions options, TokenSource streams)
{
    // The approximate memory overhead of a message, in addition to its content.
    private const int MessageBytes = 16;

    // This many group updates take a few hundred kilobytes.
    private const int NewsMax = 10_000;

    private readonly Queue<(ulong Number, ReadOnlyMemory<byte> Content)> _queue = [];
    private readonly Queue<ReadOnlyMemory<byte>> _news = [];
    private readonly Queue<(ulong Number, long End)> _callers = [];
    private readonly Queue<DeliveryMessage.Frame> _inFlight = [];
    private ulong _stream = streams.Next();
    private ulong _sequence;
    private int _sentOfFirst;
    private int _inFlightBytes;
    private long _queuedEnd;
    private long _takenEnd;
    private MonotonicTime _heardAt;
    private int _asks;
    private int _asksWhileTrusted;
    private (ulong Stream, ulong Sequence) _drainAsked;
    private bool _takesNews;
    private bool _isSuspected;

    public long QueuedBytes => _queuedEnd - _takenEnd;

    public bool IsWaiting => _inFlight.Count > 0;

    /// <summary>The number of callers' messages that the peer has not acknowledged.</summary>
    public int Unacknowledged => _queue.Count + CompletedInFlight;

    /// <summary>Whether the peer has stayed silent although it is not suspected. The outbox then drops messages for it.</summary>
    public bool IsLinkBroken => _asksWhileTrusted >= options.BrokenLinkAsks;

    /// <summary>Whether sends and group joins wait for the peer.</summary>
    public bool IsAwaited => !IsGone && !IsLinkBroken && !_isSuspected && _asks < options.SilentAsksMax;

    /// <summary>Whether the peer is down. The outbox then drops messages for it.</summary>
    public bool IsGone { get; private set; }

    /// <summary>Whether the peer needs the full list of groups, because it may have missed earlier updates.</summary>
    public bool LacksGroups { get; private set; } = true;

    /// <summary>
    /// Whether the outbox accepts another message. A suspected peer blocks no sender, because the outbox drops what its queue cannot hold.
    /// </summary>
    public bool HasRoom => QueuedBytes < options.WaitingBytesMax;

    private int CompletedInFlight => _inFlight.Sum(frame => frame.Parts.Count(part => part is { RestBytes: 0, IsGroupNews: false }));

    /// <returns>Whether the sender must wait. If so, <see cref="TakeAdmitted"/> returns the number later.</returns>
    public bool Add(ulong number, ReadOnlyMemory<byte> content, List<DeliveryEffect> effects)
    {
        if (IsGone || IsLinkBroken || (!IsAwaited && QueuedBytes > options.QueueBytesMax))
        {
            effects.Add(new DeliveryEffect.ReportDropped(peer, 1));
            return false;
        }

        _queue.Enqueue((number, content));
        _queuedEnd += content.Length + MessageBytes;
        if (!IsAwaited || QueuedBytes <= options.QueueBytesMax)
            return false;

        _callers.Enqueue((number, _queuedEnd));
        return true;
    }

    /// <summary>Queues a group update ahead of all messages. A peer that is gone gets the full list when it returns.</summary>
    public void Add(GroupNews news)
    {
        if (IsGone)
            return;

        if (!IsAwaited && _news.Count >= NewsMax)
            ForgetNews();

        if (news.Kind == GroupNewsKind.All)
            LacksGroups = false;

        _news.Enqueue(news.Write());
    }

    /// <summary>Sends frames while the window has room.</summary>
    public void Pump(MonotonicTime now, List<DeliveryEffect> effects)
    {
        while (_queue.Count + _news.Count > 0 && _inFlightBytes < options.WindowBytesMax)
        {
            if (_inFlight.Count == 0)
                _heardAt = now;

            var frame = new DeliveryMessage.Frame(_stream, ++_sequence, TakeParts());
            _inFlight.Enqueue(frame);
            _inFlightBytes += SizeOf(frame);
            effects.Add(new DeliveryEffect.SendMessage(peer, frame));
        }
    }

    /// <summary>Dequeues the next waiting caller, if its message now fits into the queue or senders no longer wait for the peer.</summary>
    public bool TakeAdmitted(out ulong number)
    {
        var isAdmitted = _callers.TryPeek(out var caller) && (!IsAwaited || caller.End - _takenEnd <= options.QueueBytesMax);
        number = isAdmitted ? _callers.Dequeue().Number : 0;
        return isAdmitted;
    }

    public void Receive(DeliveryMessage.Received received, MonotonicTime now, List<DeliveryEffect> effects)
    {
        if (received.Stream != _stream && received.Stream != 0)
            return;

        if (received.Sequence > _sequence)
        {
            effects.Add(new DeliveryEffect.ReportViolation(DeliveryViolation.NeverSent, peer));
            return;
        }

        _heardAt = now;
        var hasAsked = _asks > 0;
        _asks = _asksWhileTrusted = 0;
        while (_inFlight.TryPeek(out var oldest) && oldest.Sequence <= received.Sequence)
        {
            _inFlightBytes -= SizeOf(_inFlight.Dequeue());
            hasAsked = false;
        }

        if (!received.IsMissing || received.Sequence == _sequence)
            return;

        if (_inFlight.TryPeek(out var next) && next.Sequence == received.Sequence + 1)
        {
            effects.AddRange(_inFlight.Select(frame => new DeliveryEffect.SendMessage(peer, frame)));
        }
        else if (hasAsked)
        {
            // The peer has lost its position in the stream. The frames in flight may still have arrived, so resending them could deliver
            // duplicates.
            BeginStream(effects);
        }

        // Otherwise the acknowledgement is stale: the missing frames have arrived since.
    }

    public void AskIfSilent(MonotonicTime now, List<DeliveryEffect> effects)
    {
        if (_inFlight.Count == 0 || now - _heardAt < options.SilenceMax)
            return;

        _heardAt = now;
        effects.Add(new DeliveryEffect.SendMessage(peer, new DeliveryMessage.Ask(_stream, _sequence)));
        if (++_asks == options.SilentAsksMax)
            Trim(effects);
        if (!_isSuspected && ++_asksWhileTrusted == options.BrokenLinkAsks)
            DropAll(effects);
    }

    /// <summary>
    /// Once everything is sent, asks for the last acknowledgement instead of waiting for the peer's next periodic acknowledgement.
    /// </summary>
    public void AskToDrain(List<DeliveryEffect> effects)
    {
        if (_queue.Count > 0 || _drainAsked == (_stream, _sequence))
            return;

        _drainAsked = (_stream, _sequence);
        effects.Add(new DeliveryEffect.SendMessage(peer, new DeliveryMessage.Ask(_stream, _sequence)));
    }

    /// <summary>
    /// Stops senders from waiting for the peer. Keeps the messages that fit into the queue, so they are not lost if the suspicion is wrong.
    /// </summary>
    public void Suspect(List<DeliveryEffect> effects)
    {
        _isSuspected = true;
        Trim(effects);
    }

    /// <summary>Drops all messages, and keeps dropping new ones until the peer is trusted again.</summary>
    public void Lose(List<DeliveryEffect> effects)
    {
        if (IsGone)
            return;

        IsGone = true;
        _asksWhileTrusted = 0;
        DropAll(effects);
    }

    public void Trust() => _isSuspected = IsGone = false;

    /// <summary>Begins a new stream. Drops the frames in flight and the rest of a partly sent message.</summary>
    public void BeginStream(List<DeliveryEffect> effects)
    {
        var lost = CompletedInFlight;
        if (_sentOfFirst > 0)
        {
            lost += _takesNews ? 0 : 1;
            Take();
        }

        ReportDropped(lost, effects);
        LacksGroups = true;
        _news.Clear();
        _inFlight.Clear();
        _inFlightBytes = 0;
        _asks = 0;
        _sequence = 0;
        _stream = streams.Next();
    }

    private void DropAll(List<DeliveryEffect> effects)
    {
        BeginStream(effects);
        ReportDropped(_queue.Count, effects);
        _queue.Clear();
        _takenEnd = _queuedEnd;
    }

    /// <summary>Drops the queued group updates; the peer gets the full list instead. A partly sent update is still finished.</summary>
    private void ForgetNews()
    {
        var hasBegun = _sentOfFirst > 0 && _takesNews;
        var first = _news.Peek();
        _news.Clear();
        if (hasBegun)
            _news.Enqueue(first);
        LacksGroups = true;
    }

    private static int SizeOf(DeliveryMessage.Frame frame) => frame.Parts.Sum(part => part.Content.Length + MessageBytes);

    private ImmutableArray<MessagePart> TakeParts()
    {
        var parts = ImmutableArray.CreateBuilder<MessagePart>();
        var room = options.FrameBytesMax;
        while (room > MessageBytes && TryPeek(out var first))
        {
            var part = first[_sentOfFirst..];
            if (part.Length > room - MessageBytes)
                part = part[..(room - MessageBytes)];

            var rest = first.Length - _sentOfFirst - part.Length;
            parts.Add(new MessagePart(_sentOfFirst, rest, part, _takesNews));
            _sentOfFirst += part.Length;
            room -= part.Length + MessageBytes;
            if (rest == 0)
                Take();
        }

        return parts.DrainToImmutable();
    }

    // Finish a partly sent message before starting another.
    private bool TryPeek(out ReadOnlyMemory<byte> content)
    {
        if (_sentOfFirst == 0)
            _takesNews = _news.Count > 0;

        if (_takesNews)
            return _news.TryPeek(out content);

        var hasMessage = _queue.TryPeek(out var message);
        content = message.Content;
        return hasMessage;
    }

    private void Take()
    {
        if (_takesNews)
            _news.Dequeue();
        else
            _takenEnd += _queue.Dequeue().Content.Length + MessageBytes;

        _sentOfFirst = 0;
    }

    /// <summary>Drops the messages that do not fit into the queue, now that senders no longer wait.</summary>
    private void Trim(List<DeliveryEffect> effects)
    {
        var kept = _queue.ToList();
        _queue.Clear();
        _queuedEnd = _takenEnd;
        foreach (var (number, content) in kept)
        {
            Add(number, content, effects);
        }
    }

    private void ReportDropped(int count, List<DeliveryEffect> effects)
    {
        if (count > 0)
            effects.Add(new DeliveryEffect.ReportDropped(peer, count));
    }
}
