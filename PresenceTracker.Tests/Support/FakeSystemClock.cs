namespace PresenceTracker.Tests.Support;

internal static class FakeSystemClock
{
    /// <summary>Puts batching, retries and deadlines on a fake clock, while the node's actors keep real time.</summary>
    public static PresenceTrackerOptions WithSystemClock(this PresenceTrackerOptions options, TimeProvider time)
    {
        (options.SystemClock, options.TimeProvider) = (time, TimeProvider.System);
        return options;
    }
}
