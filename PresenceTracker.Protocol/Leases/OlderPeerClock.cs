namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// A reading of the monotonic clock of a node of 0.12, which has no <see cref="LeaseClock"/>, taken between a request and its answer. It
/// converts the times in a call to that clock, as in Cristian's algorithm ("Probabilistic clock synchronization", 1989).
/// </summary>
internal sealed record OlderPeerClock(ulong ProcessId, MonotonicTime AskedAt, MonotonicTime AnsweredAt, MonotonicTime Reading)
{
    // Far more than real clock drift. A deadline that is too late does little harm, but one that is too early would move leases needlessly.
    private const double DeadlineDrift = 1.05;

    // Computer clocks drift apart by less than 0.1%.
    private const double Drift = 1.001;

    /// <summary>Returns a call without effect, whose answer has the clock: it ends a lease that was last renewed before time 0.</summary>
    public static LeaseCall Probe(PresenceId id) => LeaseCall.End(id) with { NotAfter = default };

    /// <param name="clock">Null if the peer has not answered yet.</param>
    /// <param name="until">When the caller stops waiting.</param>
    /// <returns>Null if the call needs a new reading.</returns>
    public static LeaseCall? Convert(LeaseCall call, OlderPeerClock? clock, MonotonicTime now, MonotonicTime until) =>
        call switch
        {
            { IsEnd: false } => clock is null ? null : call with { NotAfter = MonotonicTime.Never, RenewUntil = clock.LatestAt(until) },
            _ when call.NotAfter > now => call with { NotAfter = MonotonicTime.Never },
            _ => clock?.AnsweredAt >= call.NotAfter ? call with { NotAfter = clock.EarliestAt(call.NotAfter) } : null,
        };

    // Assumes that the peer answered the moment the request was sent. Null if the result would overflow.
    private MonotonicTime? LatestAt(MonotonicTime time)
    {
        var since = (time - AskedAt) * DeadlineDrift;
        return since.Ticks <= long.MaxValue - Reading.Ticks ? Reading + since : null;
    }

    // Assumes that the answer took no time, so an end may come out too early, but never removes a later renewal.
    private MonotonicTime EarliestAt(MonotonicTime time)
    {
        var ago = (AnsweredAt - time) * Drift;
        return ago.Ticks >= Reading.Ticks ? default : Reading + -ago;
    }
}
