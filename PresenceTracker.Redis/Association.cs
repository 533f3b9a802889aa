using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;

namespace PresenceTracker.Redis;

/// <summary>
/// One end of a connection between two nodes. Pub/sub drops messages silently, so frames are numbered, and a gap closes the association
/// like a broken TCP connection. To bound what Redis buffers, a sender may have only a window of unacknowledged bytes. Thread-safe.
/// </summary>
internal sealed class Association : AssociationHandle
{
    /// <summary>How much data one acknowledgement confirms.</summary>
    public const int AckBytes = 32 * 1024;

    // An estimate of what Redis buffers for a frame besides its payload: our header, the channel name and the protocol's framing.
    private const int OverheadBytes = 160;

    // Akka.Remote sends only its handshake and heartbeats until the other end listens.
    private const int EarlyEventsMax = 64;

    private readonly Lock _lock = new();
    private readonly AssociationTable _table;
    private readonly List<IHandleEvent> _earlyEvents = [];
    private IHandleEventListener? _listener;
    private uint _sentFrames;
    private uint _receivedFrames;
    private int _bytesInFlight;
    private int _unacknowledgedBytes;
    private bool _isClosed;

    public Association(AssociationTable table, ulong id, Address local, Address remote)
        : base(local, remote)
    {
        (_table, Id, Peer) = (table, id, remote.Host!);
        ReadHandlerSource.Task.ContinueWith(
            listener => Attach(listener.Result),
            CancellationToken.None,
            TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
    }

    public ulong Id { get; }

    public string Peer { get; }

    /// <returns>False if the window is full or the association is closed. Akka.Remote then keeps the payload, and retries.</returns>
    public override bool Write(ByteString payload)
    {
        lock (_lock)
        {
            // Never block below AckBytes in flight: the peer acknowledges only whole multiples of it, so no room would ever be freed.
            var size = payload.Length + OverheadBytes;
            if (_isClosed || (_bytesInFlight >= AckBytes && _bytesInFlight + size > _table.WindowBytes))
                return false;

            _bytesInFlight += size;
            _table.Send(Peer, FrameKind.Data, Id, _sentFrames++, payload.Span);
            return true;
        }
    }

    [Obsolete("Akka.Remote calls this from the overload that logs a reason.")]
    public override void Disassociate() => Close();

    public void Receive(Frame frame)
    {
        lock (_lock)
        {
            // Skip duplicates; the cast handles wraparound. On a Redis Cluster, StackExchange.Redis 3 can subscribe on several servers, and
            // each of them delivers every frame.
            if (_isClosed || (frame.Kind != FrameKind.Close && (int)(frame.Number - _receivedFrames) < 0))
                return;

            if (frame.Kind == FrameKind.Close)
                Close(notifiesPeer: false);
            else if (frame.Number != _receivedFrames++ || _earlyEvents.Count >= EarlyEventsMax)
                Close();
            else if (frame.Kind == FrameKind.Ack)
                _bytesInFlight -= AckBytes;
            else
                Deliver(frame.Payload);
        }
    }

    public void Close(bool notifiesPeer = true)
    {
        lock (_lock)
        {
            if (_isClosed)
                return;

            _isClosed = true;
            _table.Remove(this);
            if (notifiesPeer)
                _table.Send(Peer, FrameKind.Close, Id);
            Notify(new Disassociated(DisassociateInfo.Unknown));
        }
    }

    private void Deliver(ReadOnlyMemory<byte> payload)
    {
        Notify(new InboundPayload(UnsafeByteOperations.UnsafeWrap(payload)));
        for (_unacknowledgedBytes += payload.Length + OverheadBytes; _unacknowledgedBytes >= AckBytes; _unacknowledgedBytes -= AckBytes)
            _table.Send(Peer, FrameKind.Ack, Id, _sentFrames++);
    }

    private void Notify(IHandleEvent happened)
    {
        if (_listener is null)
            _earlyEvents.Add(happened);
        else
            _listener.Notify(happened);
    }

    private void Attach(IHandleEventListener listener)
    {
        lock (_lock)
        {
            _listener = listener;
            _earlyEvents.ForEach(listener.Notify);
            _earlyEvents.Clear();
        }
    }
}
