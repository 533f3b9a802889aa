namespace PresenceTracker.Protocol.Time;

/// <summary>Numbers timers and requests, so that a stale timer or a late response can be distinguished from the awaited one.</summary>
/// <param name="last">The first token is this number plus one.</param>
internal sealed class TokenSource(ulong last = 0)
{
    private ulong _last = last;

    public ulong Next() => ++_last;
}
