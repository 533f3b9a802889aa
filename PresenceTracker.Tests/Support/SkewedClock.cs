namespace PresenceTracker.Tests.Support;

/// <summary>The system clock, with a wall clock that is ahead.</summary>
internal sealed class SkewedClock(TimeSpan ahead) : TimeProvider
{
    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + ahead;
}
