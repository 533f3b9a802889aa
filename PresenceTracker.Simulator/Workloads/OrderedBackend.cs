namespace PresenceTracker.Simulator.Workloads;

/// <summary>A backend that makes a few random calls for one lease, each through a random node, and records them.</summary>
/// <param name="anyNode">Returns a node that takes a call now.</param>
internal sealed class OrderedBackend(SimulatedCluster cluster, PresenceId id, Func<SimulatedNode> anyNode, Prng prng)
{
    /// <summary>Longer than any series of calls, so that a lease expires only after its last call.</summary>
    public static readonly TimeSpan ShortDuration = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LongDuration = TimeSpan.FromHours(1);
    private static readonly CallKind[] Mix = [CallKind.Put, CallKind.Put, CallKind.End, .. Enum.GetValues<CallKind>()];

    private readonly List<RecordedCall> _calls = [];
    private readonly List<RecordedCall> _allowedAfterEnd = [];
    private int _lastMeta;
    private int _copies;
    private bool _wasHidden;
    private int _endsPending;
    private int _endsBegun;

    private enum CallKind
    {
        Put,
        PutWithoutVisibility,
        PutWithoutDuration,
        Renew,
        Update,
        SetVisibility,
        End,
        Remove,
    }

    public PresenceId Id => id;

    /// <summary>How many calls have begun or are about to, and have not returned.</summary>
    public int Pending { get; private set; }

    /// <summary>Returns the calls, and what each may leave behind if an end is ordered before it.</summary>
    /// <param name="clockError">An end that begins at most this long after a call has returned can be ordered before it.</param>
    public List<RecordedCall> History(TimeSpan clockError) =>
        [.. _calls, .. _allowedAfterEnd.Where(allowed => _calls.Exists(end => end.IsEnd && end.Began <= allowed.Returned + clockError))];

    /// <summary>Makes the calls. Most follow the previous one as soon as that has returned, and some do not wait for it.</summary>
    public void Start(int count)
    {
        Pending = count;
        Call(CallKind.Put, remaining: count - 1);
    }

    /// <summary>Makes more calls, after all earlier ones have returned.</summary>
    public void Continue(int count)
    {
        Pending = count;
        Call(prng.Pick(Mix), remaining: count - 1);
    }

    private void Call(CallKind kind, int remaining)
    {
        var (node, waits, wasAnyPaused) = (anyNode(), prng.Chance(0.85), IsAnyPaused());
        var gap = TimeSpan.FromMilliseconds(prng.Pick<double>([0, 0, 0, 2, 20, 300]) * prng.NextDouble());
        var meta = Meta.TryParse($$"""{"v":{{++_lastMeta}}}""", out _)!;
        var (isInvisible, duration) = (prng.Chance(0.3), prng.Chance(0.2) ? ShortDuration : LongDuration);
        var namesDuration = kind is not (CallKind.Update or CallKind.PutWithoutDuration);
        if (kind == CallKind.PutWithoutDuration)
            duration = ShortDuration;
        var call = new RecordedCall($"{node}: {kind} {meta} invisible={isInvisible} {duration}", cluster.Events.Elapsed, Returned: null)
        {
            IsListed = !namesDuration ? null : kind is not (CallKind.End or CallKind.Remove) && duration == LongDuration,
            Meta = kind is not (CallKind.SetVisibility or CallKind.End or CallKind.Remove) ? $"{meta}" : null,
            IsInvisible = kind is CallKind.Put or CallKind.PutWithoutDuration or CallKind.Renew or CallKind.SetVisibility
                ? isInvisible
                : null,
            IsEnd = kind is CallKind.End or CallKind.Remove,
        };
        var endsBefore = _endsBegun - _endsPending;
        if (call.IsEnd)
        {
            _endsBegun++;
            _endsPending++;
        }

        _wasHidden |= call.IsInvisible == true;
        cluster.Trace.Write(node, $"{id.Key} calls {call.Description}");

        var track = new WriteOperation.Track(id, node.NextRef(), meta, TimeSpan.Zero, OrUpdate: kind != CallKind.Renew, duration);
        WriteOperation operation = kind switch
        {
            CallKind.Update => new WriteOperation.Update(id, track.Ref, meta, Lease: duration),
            CallKind.SetVisibility => new WriteOperation.Renew(id, track.Ref, Meta: null, Lease: duration) { IsInvisible = isInvisible },
            CallKind.End => new WriteOperation.EndLease(id),
            _ => track with { IsInvisible = call.IsInvisible, KeepsDuration = !namesDuration },
        };
        if (kind == CallKind.Remove)
            node.Forwarding.RemoveOwner(id.Owner, disconnects: prng.Chance(0.5), _ => Return(TrackStatus.Untracked));
        else
            node.Forwarding.Write([operation], results => Return(results![0].Status));
        if (!waits)
            CallNext();

        void Return(TrackStatus status)
        {
            // An update misses a lease that its node neither lists nor can ask for. An end must take effect whatever its result.
            var hasMissed = status == TrackStatus.NotTracked && (wasAnyPaused || IsAnyPaused());
            var hasFailed = !call.IsEnd && (status == TrackStatus.Unanswered || hasMissed);
            var returned = call with { Returned = cluster.Events.Elapsed, HasFailed = hasFailed };
            if (call.IsEnd)
                _endsPending--;
            Record(
                kind,
                returned with
                {
                    Description = $"{call.Description} {status}",
                },
                status,
                node,
                overlapsEnd: _endsBegun > endsBefore
            );
            cluster.Trace.Write(node, $"{id.Key} returns {_calls[^1]}");
            Pending--;
            if (waits)
                CallNext();
        }

        void CallNext()
        {
            if (remaining > 0)
                cluster.Events.After(gap, () => Call(prng.Pick(Mix), remaining - 1));
        }
    }

    private bool IsAnyPaused() => cluster.Running.Any(node => node.IsPaused);

    // Besides the call, this records what it may leave in the parts that it does not write, within the limits in guarantees.md.
    private void Record(CallKind kind, RecordedCall call, TrackStatus status, SimulatedNode node, bool overlapsEnd)
    {
        var allowed = new RecordedCall("allowed", call.Began, call.Returned) { HasFailed = true };
        var isNew = status == TrackStatus.Tracked;

        // If two nodes have tracked the lease, a renewal can reach one copy before the end does, and keeps it.
        var mayKeepEndedCopy = _copies > 1 && status != TrackStatus.NotTracked;
        if (mayKeepEndedCopy && (kind == CallKind.SetVisibility || (kind == CallKind.Renew && !isNew)))
            _allowedAfterEnd.AddRange(_calls.Select(earlier => allowed with { Meta = earlier.Meta }));
        if (mayKeepEndedCopy && kind == CallKind.PutWithoutVisibility && !isNew)
            _allowedAfterEnd.AddRange(_calls.Select(earlier => allowed with { IsInvisible = earlier.IsInvisible }));

        // It also keeps that copy's duration, as it does if a concurrent end spares the renewed lease.
        if (kind == CallKind.PutWithoutDuration && (overlapsEnd || mayKeepEndedCopy))
            _allowedAfterEnd.AddRange(_calls.Select(earlier => allowed with { IsListed = earlier.IsListed }));

        // A new lease is visible, or inherits the invisibility of the ended one.
        if (kind == CallKind.PutWithoutVisibility && isNew)
        {
            (_copies == 0 ? _calls : _allowedAfterEnd).Add(allowed with { IsInvisible = false });
            _allowedAfterEnd.Add(allowed with { IsInvisible = _wasHidden });
        }

        // A renewal writes its meta only if it finds no lease. A stopping node also returns Tracked for a renewal that it passes on.
        var isPassedOn = isNew && node.ShardOf(id.Topic).Core.Leases.Handover is not null;
        if (kind == CallKind.Renew && isPassedOn)
        {
            _calls.Add(allowed with { Meta = call.Meta });
            call = call with { Meta = null };
        }

        // The receiver of a stopping node's new lease tracks it too, possibly before the first track has reached it.
        _copies += isNew ? 1 : 0;
        _copies += isPassedOn ? 1 : 0;
        _calls.Add(
            call with
            {
                Meta = kind == CallKind.Renew && !isNew ? null : call.Meta,
                IsListed = kind == CallKind.SetVisibility && status == TrackStatus.NotTracked ? null : call.IsListed,
            }
        );
    }
}
