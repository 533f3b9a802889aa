namespace PresenceTracker.Protocol.Messages;

/// <summary>
/// Queues the messages for one peer, and sends them in batches (frames), with a limit on unacknowledged bytes (the window). A peer that
/// acknowledges nothing is periodically asked what it has received. What happens to a message depends on the state of the peer:
/// <para>Responsive: messages are queued, and senders wait while the queue is full. At a hard limit, their sends are rejected.</para>
/// <para>Suspected of failure, or silent for <c>SilentAsksMax</c> asks: no sender waits, and messages that do not fit are dropped.</para>
/// <para>Gone (down), or link broken (silent for <c>BrokenLinkAsks</c> asks although not suspected): all messages are dropped.</para>
/// An acknowledgement ends the silence. <see cref="Trust"/> ends being suspected or gone.
/// </summary>
/// <param name="streams">
/// A stream is a numbered sequence of frames; a new one begins when the frames in flight are given up. All queues share this source of
/// stream numbers, because a peer that returns with a higher incarnation may remember earlier streams.
/// </param>
/// <param name="hasGap">Whether the peer has already missed messages (a gap), because this node published some before it knew it.</param>
internal sealed class PeerQueue(NodeId peer, DeliveryOptions options, TokenSource streams, bool hasGap)
{
    // The approximate memory overhead of a message, in addition to its content.
    private const int MessageOverheadBytes = 16;

    // A message can be addressed to a group, and then goes only to the nodes with members of it. A group update tells the peer which
    // groups have members on this node. This many updates take a few hundred kilobytes.
    private const int GroupUpdatesMax = 10_000;

    private readonly Queue<ReadOnlyMemory<byte>> _queue = [];
    private readonly Queue<ReadOnlyMemory<byte>> _groupUpdates = [];
    private readonly Queue<(ulong Number, long End)> _callers = []; // Waiting senders, and _totalEnqueuedBytes after their message.
    private readonly Queue<DeliveryMessage.Frame> _inFlight = [];
    private ulong _stream = streams.Next();
    private ulong _sequence;
    private int _currentOffset; // The bytes already sent of a message that spans several frames.
    private int _inFlightBytes;
    private long _totalEnqueuedBytes;
    private long _totalDequeuedBytes;
    private MonotonicTime _silentSince;
    private int _unansweredAsks;
    private int _asksWhileTrusted; // The unanswered asks that were sent while the peer was not suspected of having failed.
    private (ulong Stream, ulong Sequence) _drainAsked; // The last frame that AskToDrain has asked about.
    private bool _isSendingGroupUpdate;
    private bool _isSuspected;

    // Whether the next frame must tell the peer that it has missed messages.
    private bool _hasGap = hasGap;

    public long QueuedBytes => _totalEnqueuedBytes - _totalDequeuedBytes;

    public bool HasFramesInFlight => _inFlight.Count > 0;

    /// <summary>The number of callers' messages that the peer has not acknowledged.</summary>
    public int Unacknowledged => _queue.Count + CompletedInFlight;

    public bool IsLinkBroken => _asksWhileTrusted >= options.BrokenLinkAsks;

    /// <summary>Whether the peer is worth waiting for: by senders, and by new subscribers until it knows of their group.</summary>
    public bool IsResponsive => !IsGone && !IsLinkBroken && !_isSuspected && _unansweredAsks < options.SilentAsksMax;

    public bool IsGone { get; private set; }

    /// <summary>Whether the peer needs the full list of groups, because it may have missed earlier updates.</summary>
    public bool LacksGroups { get; private set; } = true;

    /// <summary>Whether the queue is below its hard limit. Otherwise the send is rejected instead of waiting.</summary>
    public bool HasRoom => QueuedBytes < options.WaitingBytesMax;

    // Reports a gap when there is no message to send. The window does not limit empty frames, so they wait until nothing is in flight.
    private bool NeedsEmptyFrame => _hasGap && !IsGone && !HasFramesInFlight;

    // Counts the messages whose last part is in flight. Group updates (IsGroupNews) do not count.
    private int CompletedInFlight => _inFlight.Sum(frame => frame.Parts.Count(part => part is { RestBytes: 0, IsGroupNews: false }));

    /// <returns>Whether the sender must wait. If so, <see cref="TakeAdmitted"/> returns the number later.</returns>
    public bool Add(ulong number, ReadOnlyMemory<byte> content, List<DeliveryEffect> effects)
    {
        if (IsGone || IsLinkBroken || (!IsResponsive && QueuedBytes > options.QueueBytesMax))
        {
            ReportDropped(1, effects);
            return false;
        }

        _queue.Enqueue(content);
        _totalEnqueuedBytes += content.Length + MessageOverheadBytes;
        if (!IsResponsive || QueuedBytes <= options.QueueBytesMax)
            return false;

        _callers.Enqueue((number, _totalEnqueuedBytes));
        return true;
    }

    /// <summary>Queues a group update ahead of all messages. A peer that is gone gets the full list when it returns.</summary>
    public void Add(GroupUpdate update)
    {
        if (IsGone)
            return;

        if (!IsResponsive && _groupUpdates.Count >= GroupUpdatesMax)
            DropGroupUpdates();

        if (update.Kind == GroupUpdateKind.All)
            LacksGroups = false;

        _groupUpdates.Enqueue(update.Write());
    }

    /// <summary>Sends frames while the window has room.</summary>
    public void Pump(MonotonicTime now, List<DeliveryEffect> effects)
    {
        while ((_queue.Count + _groupUpdates.Count > 0 || NeedsEmptyFrame) && _inFlightBytes < options.WindowBytesMax)
        {
            if (_inFlight.Count == 0)
                _silentSince = now;

            var frame = new DeliveryMessage.Frame(_stream, ++_sequence, TakeParts()) { FollowsGap = _hasGap };
            _hasGap = false;
            _inFlight.Enqueue(frame);
            _inFlightBytes += SizeOf(frame);
            effects.Add(new DeliveryEffect.SendMessage(peer, frame));
        }
    }

    /// <summary>Dequeues the next waiting caller, if its message now fits into the queue or senders no longer wait for the peer.</summary>
    public bool TakeAdmitted(out ulong number)
    {
        var isAdmitted = _callers.TryPeek(out var caller) && (!IsResponsive || caller.End - _totalDequeuedBytes <= options.QueueBytesMax);
        number = isAdmitted ? _callers.Dequeue().Number : 0;
        return isAdmitted;
    }

    public void Receive(DeliveryMessage.Received received, MonotonicTime now, List<DeliveryEffect> effects)
    {
        // Ignore acknowledgements of earlier streams. Stream 0 comes from a peer that has just learned of this node and knows no stream.
        if (received.Stream != _stream && received.Stream != 0)
            return;

        if (received.Sequence > _sequence)
        {
            effects.Add(new DeliveryEffect.ReportViolation(DeliveryViolation.NeverSent, peer));
            return;
        }

        _silentSince = now;
        var hasAsked = _unansweredAsks > 0;
        _unansweredAsks = _asksWhileTrusted = 0;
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
            // Answering an ask, the peer lacks frames that it had acknowledged, so it has lost its position in the stream. The frames in
            // flight may still have arrived, so resending them could deliver duplicates.
            BeginStream(effects);
        }

        // Otherwise the acknowledgement is stale: the missing frames have arrived since.
    }

    public void AskIfSilent(MonotonicTime now, List<DeliveryEffect> effects)
    {
        if (_inFlight.Count == 0 || now - _silentSince < options.SilenceMax)
            return;

        _silentSince = now;
        effects.Add(new DeliveryEffect.SendMessage(peer, new DeliveryMessage.Ask(_stream, _sequence)));
        if (++_unansweredAsks == options.SilentAsksMax)
            Trim(effects);
        if (!_isSuspected && ++_asksWhileTrusted == options.BrokenLinkAsks)
            DropAll(effects);
    }

    /// <summary>At shutdown, once everything is sent, asks for the last acknowledgement instead of waiting for the periodic one.</summary>
    public void AskToDrain(List<DeliveryEffect> effects)
    {
        if (_queue.Count > 0 || _drainAsked == (_stream, _sequence))
            return;

        _drainAsked = (_stream, _sequence);
        effects.Add(new DeliveryEffect.SendMessage(peer, new DeliveryMessage.Ask(_stream, _sequence)));
    }

    // At shutdown, sends an empty frame that marks the end, unless messages are still queued. It needs no acknowledgement: a peer that
    // does not receive it in order reports missed messages when this node has left.
    public void End(List<DeliveryEffect> effects)
    {
        if (IsGone || _queue.Count > 0)
            return;

        var last = new DeliveryMessage.Frame(_stream, ++_sequence, []) { FollowsGap = _hasGap, IsLast = true };
        effects.Add(new DeliveryEffect.SendMessage(peer, last));
    }

    public void Suspect(List<DeliveryEffect> effects)
    {
        _isSuspected = true;
        Trim(effects);
    }

    public void MarkGone(List<DeliveryEffect> effects)
    {
        if (IsGone)
            return;

        IsGone = true;
        _asksWhileTrusted = 0;
        DropAll(effects);
    }

    public void Trust() => _isSuspected = IsGone = false;

    public void ExcuseSilence()
    {
        if (!IsLinkBroken)
            _asksWhileTrusted = 0;
    }

    /// <summary>Begins a new stream. Drops the frames in flight and the rest of a partly sent message.</summary>
    public void BeginStream(List<DeliveryEffect> effects)
    {
        var lost = CompletedInFlight;
        if (_currentOffset > 0)
        {
            lost += _isSendingGroupUpdate ? 0 : 1;
            DequeueCurrent();
        }

        ReportDropped(lost, effects);
        _hasGap |= _inFlight.Any(frame => frame.FollowsGap);
        LacksGroups = true;
        _groupUpdates.Clear();
        _inFlight.Clear();
        _inFlightBytes = 0;
        _unansweredAsks = 0;
        _sequence = 0;
        _stream = streams.Next();
    }

    private void DropAll(List<DeliveryEffect> effects)
    {
        BeginStream(effects);
        ReportDropped(_queue.Count, effects);
        _queue.Clear();
        _totalDequeuedBytes = _totalEnqueuedBytes;
    }

    /// <summary>Drops the queued group updates; the peer gets the full list instead. A partly sent update is still finished.</summary>
    private void DropGroupUpdates()
    {
        var hasBegun = _currentOffset > 0 && _isSendingGroupUpdate;
        var first = _groupUpdates.Peek();
        _groupUpdates.Clear();
        if (hasBegun)
            _groupUpdates.Enqueue(first);
        LacksGroups = true;
    }

    private static int SizeOf(DeliveryMessage.Frame frame) => frame.Parts.Sum(part => part.Content.Length + MessageOverheadBytes);

    private ImmutableArray<MessagePart> TakeParts()
    {
        var parts = ImmutableArray.CreateBuilder<MessagePart>();
        var room = options.FrameBytesMax;
        while (room > MessageOverheadBytes && TryPeek(out var first))
        {
            var part = first[_currentOffset..];
            if (part.Length > room - MessageOverheadBytes)
                part = part[..(room - MessageOverheadBytes)];

            var rest = first.Length - _currentOffset - part.Length;
            parts.Add(new MessagePart(_currentOffset, rest, part, _isSendingGroupUpdate));
            _currentOffset += part.Length;
            room -= part.Length + MessageOverheadBytes;
            if (rest == 0)
                DequeueCurrent();
        }

        return parts.DrainToImmutable();
    }

    // Finish a partly sent message before starting another.
    private bool TryPeek(out ReadOnlyMemory<byte> content)
    {
        if (_currentOffset == 0)
            _isSendingGroupUpdate = _groupUpdates.Count > 0;

        return (_isSendingGroupUpdate ? _groupUpdates : _queue).TryPeek(out content);
    }

    private void DequeueCurrent()
    {
        if (_isSendingGroupUpdate)
            _groupUpdates.Dequeue();
        else
            _totalDequeuedBytes += _queue.Dequeue().Length + MessageOverheadBytes;

        _currentOffset = 0;
    }

    /// <summary>Drops the messages that do not fit, now that senders no longer wait. Keeps the rest, in case the peer recovers.</summary>
    private void Trim(List<DeliveryEffect> effects)
    {
        var kept = _queue.ToList();
        _queue.Clear();
        _totalEnqueuedBytes = _totalDequeuedBytes;
        foreach (var content in kept)
        {
            // The number identifies a waiting sender, and none waits for an unresponsive peer.
            Add(number: 0, content, effects);
        }
    }

    private void ReportDropped(int count, List<DeliveryEffect> effects)
    {
        if (count == 0)
            return;

        _hasGap = true;
        effects.Add(new DeliveryEffect.ReportDropped(peer, count));
    }
}
