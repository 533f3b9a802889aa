using PresenceTracker.SignalR.Client.Connections;

namespace PresenceTracker.Tests.Clients.Model;

/// <summary>Behaves like SignalR's client: a token callback that hangs blocks all further attempts, and also the disposal.</summary>
internal sealed class SimulatedTransport(SimulatedServer server) : IHubTransport
{
    private readonly Dictionary<string, Action<JsonElement[]>> _handlers = [];
    private SimulatedConnection? _connection;
    private ClientIdentity? _identity;
    private Task _connecting = Task.CompletedTask;

    public Func<Task<string?>>? TokenProvider { get; set; }

    public Func<IHubTransport>? CreateNext => () => new SimulatedTransport(server);

    public void Identify(ClientIdentity identity) => _identity = identity;

    public void On(string name, int argumentCount, Action<JsonElement[]> handler) => _handlers.Add(name, handler);

    public Task<Task<Exception?>> ConnectAsync(CancellationToken cancellationToken)
    {
        if (!_connecting.IsCompleted)
            return Task.FromException<Task<Exception?>>(new InvalidOperationException("The previous attempt has not ended."));

        var opened = TokenProvider!()
            .ContinueWith(Open, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        _connecting = opened;
        return opened;

        Task<Exception?> Open(Task<string?> token)
        {
            cancellationToken.ThrowIfCancellationRequested();
            server.Attempts.Add(_identity!.NextAttempt());
            if (server.RejectedAttempts > 0)
            {
                server.RejectedAttempts--;
                throw new IOException("The server returned status code '503' when status code '101' was expected.");
            }

            _connection = new SimulatedConnection(server, token.GetAwaiter().GetResult()!, _handlers);
            return _connection.Closed;
        }
    }

    public void Disconnect() => _connection?.Close(error: null);

    public Task<JsonElement> InvokeAsync(string method, object?[] arguments) => _connection!.InvokeAsync(method, arguments);

    public ValueTask DisposeAsync()
    {
        Disconnect();
        return new(_connecting);
    }
}
