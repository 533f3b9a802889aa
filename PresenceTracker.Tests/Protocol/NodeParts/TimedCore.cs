namespace PresenceTracker.Tests.Protocol.NodeParts;

/// <summary>Base class that runs a protocol state machine on virtual time, and fires its timers as the time advances.</summary>
internal abstract class TimedCore<TInput, TEffect>
{
    private readonly PriorityQueue<TInput, (long Due, int Order)> _timers = new();
    private int _order;

    public MonotonicTime Now { get; private set; }

    public virtual List<TEffect> Feed(TInput input)
    {
        var effects = new List<TEffect>();
        Handle(input, effects);
        foreach (var effect in effects)
        {
            if (TimerOf(effect) is var (fired, after))
                _timers.Enqueue(fired, ((Now + after).Ticks, _order++));
        }

        return effects;
    }

    /// <summary>Advances the clock without firing timers, as during a process pause.</summary>
    public void Pause(TimeSpan span) => Now += span;

    /// <summary>Advances the clock, fires every timer that becomes due, and returns the resulting effects.</summary>
    public List<TEffect> Advance(TimeSpan span)
    {
        var end = Now + span;
        var effects = new List<TEffect>();
        while (_timers.TryPeek(out var fired, out var next) && next.Due <= end.Ticks)
        {
            _timers.Dequeue();
            Now = new MonotonicTime(Math.Max(next.Due, Now.Ticks));
            effects.AddRange(Feed(fired));
        }

        Now = end;
        return effects;
    }

    protected abstract void Handle(TInput input, List<TEffect> effects);

    /// <summary>If the effect schedules a timer, returns the timer's input and delay; otherwise null.</summary>
    protected abstract (TInput Fired, TimeSpan After)? TimerOf(TEffect effect);
}
