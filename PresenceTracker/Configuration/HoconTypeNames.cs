namespace PresenceTracker.Configuration;

/// <summary>The names by which Akka.NET loads our types. Users' HOCON contains them too, so they must not change.</summary>
internal static class HoconTypeNames
{
    public const string Executor = "PresenceTracker.Actors.QuietThreads, PresenceTracker";
    public const string Scheduler = "PresenceTracker.Hosting.TimeProviderScheduler, PresenceTracker";
    public const string FailureDetector = "PresenceTracker.Transport.ConnectionFailureDetector, PresenceTracker";
    public const string RefusingSerializer = "PresenceTracker.Wire.RefusingSerializer, PresenceTracker";
}
