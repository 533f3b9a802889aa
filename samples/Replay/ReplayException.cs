namespace Replay;

/// <summary>Thrown when the replay cannot start or continue.</summary>
internal sealed class ReplayException(string message) : Exception(message);
