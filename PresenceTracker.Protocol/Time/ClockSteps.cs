namespace PresenceTracker.Protocol.Time;

/// <summary>The latest forward steps of a <see cref="LeaseClock"/> that have left its earlier stamps behind.</summary>
internal sealed class ClockSteps
{
    private const int CountMax = 64;

    // Drift causes many tiny steps. Those are added up, so that they do not displace the others.
    private static readonly TimeSpan SumMax = TimeSpan.FromMilliseconds(10);

    private readonly List<(LeaseStamp To, TimeSpan Size)> _steps = [];

    public void Add(LeaseStamp to, TimeSpan size)
    {
        if (_steps is [.., var last] && last.Size + size <= SumMax)
            _steps[^1] = (to, last.Size + size);
        else
            _steps.Add((to, size));
        if (_steps.Count > CountMax)
            _steps.RemoveAt(0);
    }

    /// <inheritdoc cref="LeaseClock.ReadingAt"/>
    public LeaseStamp Undo(LeaseStamp stamp, LeaseStamp alignedBy)
    {
        for (var index = _steps.Count - 1; index >= 0 && stamp < _steps[index].To; index--)
        {
            if (_steps[index].To - _steps[index].Size <= alignedBy)
                stamp -= _steps[index].Size;
        }

        return stamp;
    }
}
