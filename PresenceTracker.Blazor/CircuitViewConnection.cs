using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Blazor;

/// <summary>Serves the views of a page as the hub would, for a <see cref="CircuitViewTransport"/>. Thread-safe.</summary>
internal sealed partial class CircuitViewConnection : IViewClient
{
    private readonly ClientSession _session;
    private readonly ConnectionViews _views;
    private readonly Action<string, JsonElement[]> _raise;
    private readonly ILogger _logger;
    private readonly CallLock _calls = new();
    private readonly CancellationTokenSource _end = new();
    private readonly TaskCompletionSource<Exception?> _closed = new();
    private readonly ConcurrentDictionary<string, bool> _viewsWithData = new(concurrencyLevel: 1, capacity: 3);
    private Refusal? _closeReason;

    /// <param name="raise">Passes a hub event, with its name and arguments, to the client.</param>
    public CircuitViewConnection(ClientSession session, TopicFeeds feeds, Action<string, JsonElement[]> raise, ILogger logger) =>
        (_session, _views, _raise, _logger) = (session, new ConnectionViews(session, feeds, this), raise, logger);

    public Task<Exception?> Closed => _closed.Task;

    private Refusal? CloseReason => Volatile.Read(ref _closeReason);

    public IEnumerable<Grant> Grants() => CloseReason is null ? _views.Grants() : [];

    /// <exception cref="HubException">The call was rejected.</exception>
    public async Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        try
        {
            return await _calls.RunAsync(async () =>
            {
                var call = (method, arguments) switch
                {
                    ("WatchPresenceView", [string id, JsonElement query]) => WatchAsync(id, query),
                    ("UnwatchPresenceView", [string id]) => UnwatchAsync(id),
                    _ => throw new NotSupportedException($"The hub method {method} is not available in a circuit."),
                };
                await call;
                return WireValues.ToJson(null);
            });
        }
        catch (Exception failure)
        {
            var refusal = CloseReason ?? Refusal.Of(failure);
            if (refusal is null)
                LogViewFailed(failure);
            refusal ??= Refusal.Internal;
            throw new HubException(refusal.Message).WithCode(refusal.Code.ToString());
        }
    }

    public ValueTask SendAsync(FeedMessage message)
    {
        if (CloseReason is not null)
            return default;

        _viewsWithData[message.ViewId!] = true;
        _raise("presence_view", [WireValues.ToJson(message.ViewId), JsonElement.Parse(message.Payload.Utf8)]);
        return default;
    }

    public Task ReportViewClosedAsync(string id, Refusal reason)
    {
        _viewsWithData.TryRemove(id, out _);
        _raise("presence_view_closed", [WireValues.ToJson(id), NoticeOf(reason)]);
        return Task.CompletedTask;
    }

    public void Abort() => Close(Refusal.ConnectionClosed);

    /// <summary>Stops all delivery, and then empties the views. The client reconnects unless the reason forbids it.</summary>
    public void Close(Refusal reason)
    {
        if (Interlocked.CompareExchange(ref _closeReason, reason, null) is null)
            _session.Registry.Background.Observe(nameof(CircuitViewConnection), Task.Run(() => EndViewsAsync(reason)));
    }

    private static JsonElement NoticeOf(Refusal reason) => JsonElement.Parse(PresencePayload.Notice(reason).Utf8);

    private async Task WatchAsync(string id, JsonElement query)
    {
        var authorizationVersion = _session.AuthorizationVersion;
        _session.ThrowIfClosed();
        await _views.WatchAsync(id, ViewQueryJson.Parse(query), _end.Token);
        _session.RecheckAccessIfChangedSince(authorizationVersion);
    }

    private async Task UnwatchAsync(string id)
    {
        await _views.UnwatchAsync(id);
        _viewsWithData.TryRemove(id, out _);
    }

    private async Task EndViewsAsync(Refusal reason)
    {
        try
        {
            await Task.WhenAll(_end.CancelAsync(), _views.CloseAsync());
        }
        finally
        {
            foreach (var id in _viewsWithData.Keys)
                await ReportViewClosedAsync(id, reason);
            _raise("presence_closing", [NoticeOf(reason)]);
            _closed.SetResult(null);
        }
    }

    [LoggerMessage(3410, LogLevel.Error, "Failed to open a presence view for a Blazor page")]
    private partial void LogViewFailed(Exception failure);
}
