namespace PresenceTracker;

/// <summary>Lets the tracker observe and start the shutdown of the .NET host that it runs in.</summary>
/// <param name="Started">Cancelled when the host begins to shut down.</param>
/// <param name="CloseServerAsync">Starts the shutdown. Completes when the client connections are closed, or after a timeout.</param>
internal sealed record HostShutdown(CancellationToken Started, Func<Task> CloseServerAsync);
