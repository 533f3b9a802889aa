using Akka.Event;

namespace PresenceTracker.Tests.Library.Api;

/// <summary>An Akka.NET logger that discards events, so that a test can read them from the event stream without console output.</summary>
public sealed class SilentLogger : ReceiveActor
{
    public SilentLogger()
    {
        Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
        Receive<LogEvent>(_ => { });
    }
}
