namespace PresenceTracker.Simulator.Time;

/// <summary>
/// The simulation's scheduler. Events run by due time and then in the order in which they were scheduled, so runs are deterministic.
/// </summary>
internal sealed class EventQueue
{
    private readonly PriorityQueue<Action, (long Due, long Order)> _events = new();
    private long _order;

    /// <summary>The global virtual time. Nodes read their own clocks instead.</summary>
    public MonotonicTime Now { get; private set; } = default(MonotonicTime);

    /// <summary>The virtual time since the start of the run.</summary>
    public TimeSpan Elapsed => Now - default(MonotonicTime);

    public long HandledCount { get; private set; }

    public void After(TimeSpan span, Action action) => At(Now + span, action);

    public void At(MonotonicTime due, Action action) => _events.Enqueue(action, (Math.Max(due.Ticks, Now.Ticks), _order++));

    /// <summary>Runs all events that are due by the given time, including any that they schedule.</summary>
    public void RunUntil(MonotonicTime end)
    {
        while (_events.TryPeek(out _, out var next) && next.Due <= end.Ticks)
        {
            RunNext();
        }

        Now = end;
    }

    public void Advance(TimeSpan span) => RunUntil(Now + span);

    /// <summary>Runs until the condition is true.</summary>
    /// <returns>The elapsed virtual time.</returns>
    /// <exception cref="InvalidOperationException">The wait timed out.</exception>
    public TimeSpan RunUntil(Func<bool> condition, TimeSpan atMost, string description) => RunUntil(condition, atMost, () => description);

    /// <param name="description">Describes the condition for the timeout error.</param>
    /// <param name="step">The interval between checks of the condition, or null to check after each event.</param>
    public TimeSpan RunUntil(Func<bool> condition, TimeSpan atMost, Func<string> description, TimeSpan? step = null)
    {
        var start = Now;
        while (!condition())
        {
            if (step is { } span)
                Advance(span);
            if ((step is null && !RunNext()) || Now - start > atMost)
            {
                throw new InvalidOperationException($"Timed out after {atMost} waiting until {description()}.");
            }
        }

        return Now - start;
    }

    /// <summary>Runs the next event.</summary>
    /// <returns>False if the queue is empty.</returns>
    public bool RunNext()
    {
        if (!_events.TryDequeue(out var action, out var next))
        {
            return false;
        }

        Now = new MonotonicTime(next.Due);
        HandledCount++;
        action();
        return true;
    }
}
