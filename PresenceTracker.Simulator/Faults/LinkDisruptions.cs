namespace PresenceTracker.Simulator.Faults;

/// <summary>Records, for each pair of machines, the last time at which a fault delayed or dropped their messages.</summary>
internal sealed class LinkDisruptions(int machines)
{
    private readonly MonotonicTime?[,] _until = new MonotonicTime?[machines, machines];

    /// <summary>A fault of the machine itself, which affects all its links.</summary>
    public void Record(int machine, MonotonicTime until)
    {
        for (var other = 0; other < machines; other++)
            Record(machine, other, until);
    }

    /// <summary>A fault of one link, in either direction.</summary>
    public void Record(int one, int other, MonotonicTime until)
    {
        if (!(_until[one, other] >= until))
            _until[one, other] = _until[other, one] = until;
    }

    public bool WasDisruptedSince(int one, int other, MonotonicTime time) => _until[one, other] > time;
}
