namespace PresenceTracker.Protocol;

/// <summary>
/// Thrown when PresenceTracker detects an internal bug. No code handles it: the shard that throws it restarts, because its state can no
/// longer be trusted.
/// </summary>
internal sealed class InvariantViolationException(string message) : Exception(message)
{
    internal static InvariantViolationException UnknownMessage(object receiver, object message) =>
        new($"{receiver.GetType().Name} received a message that it does not handle: {message.GetType()}.");
}
