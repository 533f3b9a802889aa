namespace PresenceTracker.Blazor.Client;

/// <summary>Tells components about their circuit's connection. It is not registered in WebAssembly.</summary>
internal sealed class CircuitEvents
{
    /// <summary>Raised when the browser has connected or reconnected. Events that it sent before that may have been lost.</summary>
    public event Action? Connected;

    public void OnConnected() => Connected?.Invoke();
}
