using PresenceTracker.Protocol.Membership.FailureDetection;
using PresenceTracker.Protocol.Time;
using PresenceTracker.Threading;

namespace PresenceTracker.Load;

/// <summary>
/// Knows how long work waits in this process, and how full its heap is. Batching, admission, membership, health and metrics read it. It
/// samples only while a node is running. "Load signals" in docs/internals/flow.md lists what each signal delays. Thread-safe.
/// </summary>
internal sealed class ProcessLoad
{
    public static readonly TimeSpan WriterWaitMax = TimeSpan.FromMilliseconds(100);

    // A waiting client uses memory too.
    private const int WaitingMax = 200;

    // A hub connection with one subscription, as measured by FullNodeTests.
    private const int ConnectionBytes = 32 * 1024;

    // An update queues its reply, and the delivery of its diff to a few subscriptions.
    private const int OwnWorkItemsMax = 4;

    // Each write to a hub client holds a buffer of 4 KB until it is sent, and .NET's array pool keeps only 32 of those for each CPU.
    private const int WritesPerCpuMax = 16;

    // Other work may leave no CPU time, and a caller's next message may be a leave.
    private static readonly TimeSpan LowPriorityWaitMax = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(250);
    private static readonly Lock SharedGate = new();

    private readonly Lock _gate = new();
    private readonly SheddingLevel _shedding = new();
    private readonly ReadDelay _readDelay = new();
    private readonly TimeProvider _clock;
    private readonly IRuntimeSensor _sensor;
    private readonly DelayProbe _probe;
    private readonly BusyScore _busy;
    private readonly HeapPressure _heap;
    private readonly ITimer? _timer;
    private volatile Action<LoadSample>? _sampled;
    private volatile LoadSample _latest = LoadSample.Idle;
    private int _waiting;
    private long _connections;
    private bool _hasPeerStalled;
    private MonotonicTime? _lastStallAt;

    /// <param name="sampler">A clock whose timers do not need the thread pool, and whose callbacks never overlap.</param>
    public ProcessLoad(TimeProvider clock, TimeProvider? sampler, IRuntimeSensor sensor)
    {
        (_clock, _sensor) = (clock, sensor);
        (_probe, _busy, _heap) = (new(clock, sensor, SampleInterval), new(clock, sensor.Enqueue), new(sensor));
        (LowPriority, Writers, Backlog) = (new(clock, sensor, LowPriorityWaitMax), new(clock, sensor, WriterWaitMax), new(sensor));
        _timer = sampler?.CreateTimer(_ => Sample(), state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Raised on the sampling thread, four times per second. Handlers must not block.</summary>
    public event Action<LoadSample> Sampled
    {
        add
        {
            lock (_gate)
            {
                if (_sampled is null)
                {
                    _probe.Start();
                    _timer?.Change(SampleInterval, SampleInterval);
                }

                _sampled += value;
            }
        }
        remove
        {
            lock (_gate)
            {
                if ((_sampled -= value) is null)
                    _timer?.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>Each node returns the estimated memory of its presences, in bytes. Raised on the sampling thread.</summary>
    public event Func<long>? MeasuringPresences;

    /// <summary>The load that new nodes use. All nodes of a process share its thread pool and heap. Only tests replace it.</summary>
    public static ProcessLoad Shared
    {
        get
        {
#pragma warning disable RS0030 // Work waits in real time, whatever clock a node has.
            lock (SharedGate)
                return field ??= new(TimeProvider.System, new TimerThread("presence-load"), new RuntimeSensor());
#pragma warning restore RS0030
        }
        set;
    }

    public LoadSample Latest => _latest;

    /// <summary>For the reads of a connection with shed updates or a backlog of messages, and for the diffs of a full node.</summary>
    public LowPriorityQueue LowPriority { get; }

    /// <summary>Lets the writes of one topic reach their sockets before the next topic begins, so that it reuses their buffers.</summary>
    public LowPriorityQueue Writers { get; }

    public BacklogWatch Backlog { get; }

    /// <summary>Counts the updates and messages that this node's clients send, and the updates that reach them from peers.</summary>
    public UpdateRate Updates { get; } = new();

    /// <inheritdoc cref="IRuntimeSensor.UsesDynamicPgo"/>
    public bool UsesDynamicPgo => _sensor.UsesDynamicPgo;

    /// <inheritdoc cref="IRuntimeSensor.HeapLimit"/>
    public long HeapLimit => _sensor.HeapLimit;

    /// <summary>The earliest sign of load: whether any work is waiting for a thread right now.</summary>
    public bool HasQueuedWork => _sensor.QueuedWork > 0;

    /// <summary>Whether more work is waiting right now than a single update causes.</summary>
    public bool HasBacklog => _timer is not null && _sensor.QueuedWork > OwnWorkItemsMax;

    /// <summary>Whether so much work is waiting that a topic should write to its clients through <see cref="Writers"/>.</summary>
    public bool HasWriteBacklog => _timer is not null && _sensor.QueuedWork > WritesPerCpuMax * Environment.ProcessorCount;

    private bool IsRoomUncertain => _latest.Heap == HeapState.HasRoom ? _heap.HasOutgrownSample : _latest.NeedsCollection;

    /// <summary>Returns a load that is never busy, stalled or overloaded.</summary>
    public static ProcessLoad Unsampled(TimeProvider clock) => new(clock, sampler: null, new RuntimeSensor());

    /// <inheritdoc cref="BusyScore.IsBusy"/>
    public bool IsBusy() => _timer is not null && _busy.IsBusy();

    /// <summary>Counts the memory of an admitted connection as ours. Dispose the result once, when the connection has ended.</summary>
    public IDisposable CountConnection()
    {
        AddConnections(1);
        return new CountedConnection(this);
    }

    /// <summary>Records that another node has reported a stall.</summary>
    public void OnPeerStalled() => Volatile.Write(ref _hasPeerStalled, true);

    /// <summary>
    /// Returns whether the heap has room for a new client or presence. If garbage may be all that fills it, first waits for its collection.
    /// </summary>
    public async ValueTask<bool> TryAdmitAsync()
    {
        _heap.OnNewcomer();
        var isUncertain = IsRoomUncertain;
        if (isUncertain)
        {
            var left = Interlocked.Increment(ref _waiting) <= WaitingMax ? WaitMax : TimeSpan.Zero;
            for (; left > TimeSpan.Zero && isUncertain; left -= SampleInterval)
            {
                await Task.Delay(SampleInterval, _clock).ConfigureAwait(false);
                isUncertain = IsRoomUncertain;
            }

            Interlocked.Decrement(ref _waiting);
        }

        return !isUncertain && _latest.Heap == HeapState.HasRoom;
    }

    private void AddConnections(int count)
    {
        Interlocked.Add(ref _connections, count);
        _heap.CountConnection(count * ConnectionBytes);
    }

    private long EstimateOwnBytes()
    {
        var bytes = Interlocked.Read(ref _connections) * ConnectionBytes;
        foreach (var measure in Delegate.EnumerateInvocationList(MeasuringPresences))
            bytes += measure();
        return bytes;
    }

    private void Sample()
    {
        try
        {
            var (now, delay) = (new MonotonicTime(_clock.GetElapsedTime(0).Ticks), _probe.Sample());
            if (delay >= ReadDelay.Min)
                _readDelay.Record(delay, now);
            if (Interlocked.Exchange(ref _hasPeerStalled, false) || delay >= ReadDelay.Min)
                _lastStallAt = now;

            // These waits set the interval. Short pauses, and the diffs of a full node in the low-priority queue, must not start shedding.
            SheddingWaits? waits = _latest.SheddingInterval > TimeSpan.Zero ? new(_probe.WaitAndPause, LowPriority.Delay) : null;
            _shedding.Record(delay, waits, now);
            var interval = Updates.Sample(delay, now) ? _shedding.Interval : TimeSpan.Zero;
            _latest = new(delay, _readDelay.Allowance(now), interval, _shedding.IsSustained, _heap.Sample(EstimateOwnBytes(), now))
            {
                ExpectsPauses = now - _lastStallAt < ReadDelay.Max,
            };
            _sampled?.Invoke(_latest);
        }
        catch (Exception failure) when (failure is OutOfMemoryException or AggregateException)
        {
            // The heap is full for a moment, or a logging provider has thrown. On this thread, that would end the process.
        }
    }

    private sealed class CountedConnection(ProcessLoad load) : IDisposable
    {
        public void Dispose() => load.AddConnections(-1);
    }
}
