using System.Text.Json;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.Blazor;

/// <summary>
/// Connects the .NET client to the page's session within the server process. Views, messages and last-seen times therefore run the same
/// code as in WebAssembly. Joins do not use it: they belong to <see cref="CircuitPresence"/>.
/// </summary>
internal sealed class CircuitTransport(CircuitPresence page, TopicFeeds feeds, ILoggerFactory loggers) : IHubTransport
{
    private readonly Dictionary<string, Action<JsonElement[]>> _handlers = [];

    // Another user's join or a moderator's ban can cause a call or a render. Those must see the page's own culture and ambient state.
    private readonly ExecutionContext? _pageContext = ExecutionContext.Capture();
    private CircuitCalls? _calls;
    private CancellationTokenSource? _disconnect;
    private Task<Exception?>? _closed;

    public Func<Task<string?>>? TokenProvider { get; set; }

    public void On(string name, int argumentCount, Action<JsonElement[]> handler) => _handlers.Add(name, handler);

    // Completes at once, so that a component's first call keeps its place before the joins of the same render.
    public Task<Task<Exception?>> ConnectAsync(CancellationToken cancellationToken)
    {
        var disconnected = (_disconnect = new()).Token;
        RunInPageContext(() =>
        {
            // The client calls the transport under its lock, where the application's code must not run.
            var opening = Task.Run(() => OpenAsync(disconnected), CancellationToken.None);
            (_calls, _closed) = (new CircuitCalls(page, opening), WhenClosedAsync(opening));
        });
        return Task.FromResult(_closed!);
    }

    public void Disconnect() => _disconnect?.Cancel();

    public Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        Task<JsonElement> reply = null!;
        RunInPageContext(() => reply = _calls!.InvokeAsync(method, arguments));
        return reply;
    }

    public ValueTask DisposeAsync()
    {
        Disconnect();
        return new(_closed ?? Task.CompletedTask);
    }

    private static async Task<Exception?> WhenClosedAsync(Task<CircuitConnection> opening)
    {
        try
        {
            return await (await opening.ConfigureAwait(false)).Closed.ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            return failure;
        }
    }

    private async Task<CircuitConnection> OpenAsync(CancellationToken disconnected)
    {
        await page.Client.ReadUserAsync();
        var connection = new CircuitConnection(page, feeds, Raise, loggers.CreateLogger<CircuitTransport>());
        disconnected.Register(connection.Abort);
        return connection;
    }

    private void Raise(string name, JsonElement[] arguments) => RunInPageContext(() => _handlers[name](arguments));

    private void RunInPageContext(Action action)
    {
        if (_pageContext is null)
            action();
        else
            ExecutionContext.Run(_pageContext, _ => action(), null);
    }
}
