namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>The log line of an application whose node is ready. Until then, a node with seeds rejects its clients.</summary>
internal static class ReadyNotice
{
    /// <summary>Turns the line on in an application that logs only warnings.</summary>
    public const string Argument = "--Logging:LogLevel:PresenceTracker=Information";

    public const string Pattern = @"The presence tracker at \S+ is ready";
}
