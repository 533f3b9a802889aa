using System.Text.Json;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.Blazor;

/// <summary>
/// Connects the .NET client to the page's session within the server process. The view components therefore share, split and retry their
/// queries with the same code as in WebAssembly. It supports only the hub methods of views.
/// </summary>
internal sealed class CircuitViewTransport(CircuitClient page, TopicFeeds feeds, ILogger<CircuitViewTransport> logger) : IHubTransport
{
    private readonly Dictionary<string, Action<JsonElement[]>> _handlers = [];

    // Another user's join or a moderator's ban can cause a call or a render. Those must see the page's own culture and ambient state.
    private readonly ExecutionContext? _pageContext = ExecutionContext.Capture();
    private volatile CircuitViewConnection? _connection;

    public event Action? Reconnected
    {
        add { }
        remove { }
    }

    public JsonSerializerOptions? JsonOptions => null;

    public Func<Task<string?>>? TokenProvider { get; set; }

    public void On(string name, int argumentCount, Action<JsonElement[]> handler) => _handlers.Add(name, handler);

    public Task<Task<Exception?>> ConnectAsync(CancellationToken cancellationToken) =>
        RunOnThreadPool(async () =>
        {
            await page.ReadUserAsync();
            var connection = new CircuitViewConnection(page, feeds, Raise, logger);
            if (cancellationToken.IsCancellationRequested)
                connection.Abort();
            else
                _connection = connection;
            return connection.Closed;
        });

    public void Disconnect() => _connection?.Abort();

    public Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        var connection = _connection!;
        return RunOnThreadPool(() => connection.InvokeAsync(method, arguments));
    }

    // The client only uses this to opt in to events such as presence_closing, which a circuit always sends.
    public Task SendAsync(string method) => Task.CompletedTask;

    public ValueTask DisposeAsync()
    {
        Disconnect();
        return new(_connection?.Closed ?? Task.CompletedTask);
    }

    private void Raise(string name, JsonElement[] arguments) => RunInPageContext(() => _handlers[name](arguments));

    // The client calls the transport under its lock, where the application's authorizer must not run.
    private Task<T> RunOnThreadPool<T>(Func<Task<T>> work)
    {
        Task<T> running = null!;
        RunInPageContext(() => running = Task.Run(work));
        return running;
    }

    private void RunInPageContext(Action action)
    {
        if (_pageContext is null)
            action();
        else
            ExecutionContext.Run(_pageContext, _ => action(), null);
    }
}
