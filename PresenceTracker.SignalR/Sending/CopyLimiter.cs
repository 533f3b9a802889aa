namespace PresenceTracker.SignalR.Sending;

/// <summary>
/// Limits the memory of large payloads that are copied or encoded for each connection. A writer reserves the bytes first, and its copy is
/// in flight until the client has received it. One topic gets at most half, and the topic with the least in flight goes first, so stalled
/// clients in one room do not delay another room. Either limit can be exceeded by one payload. Thread-safe.
/// </summary>
internal sealed class CopyLimiter(long bytesMax)
{
    private readonly Dictionary<string, Lane> _lanes = new(StringComparer.Ordinal);
    private long _bytes;

    public long Max => bytesMax;

    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>The copies in flight that others are waiting for.</summary>
    public Reservation[] Blockers()
    {
        lock (_lanes)
        {
            var allBlock = _bytes >= bytesMax && _lanes.Values.Any(lane => lane.Waiting.Count > 0);
            return [.. _lanes.Values.Where(lane => allBlock || lane.Waiting.Count > 0).SelectMany(lane => lane.InFlight)];
        }
    }

    /// <returns>Its task completes when it is granted. Dispose it when the copy has been sent, or to stop waiting.</returns>
    public Reservation Reserve(object owner, string topic, long bytes) => Enqueue(new Reservation(this, owner, topic, bytes));

    /// <summary>
    /// Waits until a copy would be granted, and holds nothing afterwards. Use it before creating a payload. Reservations for payloads that
    /// already exist go first.
    /// </summary>
    public async Task WaitForRoomAsync(object owner, string topic, long bytes, CancellationToken cancellationToken)
    {
        using var probe = Enqueue(new Reservation(this, owner, topic, bytes) { IsProbe = true });
        await probe.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Counts a copy that cannot wait, even if it exceeds the limits.</summary>
    public Reservation ReserveNow(object owner, string topic, long bytes)
    {
        lock (_lanes)
        {
            var reservation = Reserve(owner, topic, bytes);
            if (!reservation.Task.IsCompleted)
                Admit(_lanes[topic], reservation);
            return reservation;
        }
    }

    /// <returns>Dispose it when the copy has been sent.</returns>
    public async Task<IDisposable> ReserveAsync(object owner, string topic, long bytes, CancellationToken cancellationToken)
    {
        var reservation = Reserve(owner, topic, bytes);
        try
        {
            await reservation.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
            return reservation;
        }
        catch (OperationCanceledException)
        {
            reservation.Dispose();
            throw;
        }
    }

    private Reservation Enqueue(Reservation reservation)
    {
        lock (_lanes)
        {
            if (!_lanes.TryGetValue(reservation.Topic, out var lane))
                _lanes[reservation.Topic] = lane = new Lane();
            if (!reservation.IsProbe && lane.Waiting.Last?.Value.IsProbe == true)
                lane.Waiting.AddBefore(lane.Waiting.First(waiting => waiting.IsProbe).Node, reservation.Node);
            else
                lane.Waiting.AddLast(reservation.Node);
            Admit();
        }

        return reservation;
    }

    private void Release(Reservation reservation)
    {
        lock (_lanes)
        {
            var lane = _lanes[reservation.Topic];
            if (reservation.Task.IsCompleted)
                Add(lane, -reservation.Bytes);
            reservation.Node.List!.Remove(reservation.Node);

            if (lane is { Bytes: 0, Waiting.Count: 0 })
                _lanes.Remove(reservation.Topic);
            Admit();
        }
    }

    private void Admit()
    {
        while (
            _bytes < bytesMax
            && _lanes.Values.Where(lane => lane.Waiting.Count > 0 && lane.Bytes < bytesMax / 2).MinBy(lane => lane.Bytes) is { } next
        )
        {
            Admit(next, next.Waiting.First!.Value);
        }
    }

    private void Admit(Lane lane, Reservation reservation)
    {
        lane.Waiting.Remove(reservation.Node);
        lane.InFlight.AddLast(reservation.Node);
        Add(lane, reservation.Bytes);
        reservation.SetResult();
    }

    private void Add(Lane lane, long bytes)
    {
        lane.Bytes += bytes;
        Interlocked.Add(ref _bytes, bytes);
    }

    /// <summary>The reservations of one topic.</summary>
    private sealed class Lane
    {
        public LinkedList<Reservation> Waiting { get; } = [];

        public LinkedList<Reservation> InFlight { get; } = [];

        public long Bytes { get; set; }
    }

    internal sealed class Reservation(CopyLimiter limiter, object owner, string topic, long bytes)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            IDisposable
    {
        public object Owner => owner;

        public string Topic => topic;

        public long Bytes => bytes;

        /// <summary>Whether it belongs to <see cref="WaitForRoomAsync"/>.</summary>
        public bool IsProbe { get; init; }

        /// <summary>The <see cref="StallMonitor"/> ticks in which this copy waited for its client and blocked other copies.</summary>
        public int BlockingTicks { get; set; }

        public LinkedListNode<Reservation> Node => field ??= new(this);

        public void Dispose() => limiter.Release(this);
    }
}
