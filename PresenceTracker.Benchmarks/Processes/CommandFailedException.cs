namespace PresenceTracker.Benchmarks.Processes;

/// <summary>A failure that the user can fix, such as an unknown commit. The message is printed without a stack trace.</summary>
internal sealed class CommandFailedException(string message) : Exception(message);
