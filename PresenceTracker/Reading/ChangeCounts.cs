namespace PresenceTracker.Reading;

/// <summary>Counts the joins, updates and leaves that a shard has published. Only the shard writes; any thread can read.</summary>
internal sealed class ChangeCounts
{
    private readonly long[] _left = new long[Enum.GetValues<LeaveReason>().Length];
    private long _joined;
    private long _updated;

    public long Joined => Volatile.Read(ref _joined);

    public long Updated => Volatile.Read(ref _updated);

    public long Left(LeaveReason reason) => Volatile.Read(ref _left[(int)reason]);

    public void Count(PresenceEvent change)
    {
        if (change.Kind == PresenceEventKind.Left)
            Increment(ref _left[(int)change.Reason]);
        else
            Increment(ref change.Kind == PresenceEventKind.Updated ? ref _updated : ref _joined);
    }

    private static void Increment(ref long count) => Volatile.Write(ref count, count + 1);
}
