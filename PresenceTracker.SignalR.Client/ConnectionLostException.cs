namespace PresenceTracker.SignalR.Client;

/// <summary>
/// The connection was lost before the server replied. Callers never see this exception: their requests are resent on the next connection.
/// </summary>
internal sealed class ConnectionLostException(Exception cause) : Exception("The connection was lost before the server responded.", cause);
