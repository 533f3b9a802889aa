using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.Blazor;

/// <summary>Serves the views of a page as the hub would, for a <see cref="CircuitViewTransport"/>. Thread-safe.</summary>
internal sealed partial class CircuitViewConnection : IViewClient
{
    private readonly CircuitClient _page;
    private readonly ClientSession _session;
    private readonly ConnectionViews _views;
    private readonly Action<string, JsonElement[]> _raise;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource<Exception?> _closed = new();

    // The ids of the open views, and whether each has shown data.
    private readonly ConcurrentDictionary<string, bool> _hasDataById = new(concurrencyLevel: 1, capacity: 3);
    private volatile Refusal? _closeReason;

    /// <param name="raise">Passes a hub event, with its name and arguments, to the client.</param>
    public CircuitViewConnection(CircuitClient page, TopicFeeds feeds, Action<string, JsonElement[]> raise, ILogger logger)
    {
        var session = page.GetOrStartSession();
        (_page, _session, _views, _raise, _logger) = (page, session, new(session, feeds, this), raise, logger);
        page.SessionClosed += Close;
        if (session.CloseReason is { } reason)
            Close(reason);
    }

    public Task<Exception?> Closed => _closed.Task;

    /// <exception cref="HubException">The call was rejected.</exception>
    public async Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        try
        {
            _closeReason?.Throw();
            var id = (string)arguments[0]!;
            _hasDataById.TryAdd(id, false);
            var call = (method, arguments) switch
            {
                ("WatchPresenceView", [_, JsonElement query]) => _views.WatchAsync(id, ViewQueryJson.Parse(query)),
                ("UnwatchPresenceView", [_]) => UnwatchAsync(id),
                _ => throw new NotSupportedException($"The hub method {method} is not available in a circuit."),
            };
            await call;
            return WireValues.ToJson(null);
        }
        catch (Exception failure)
        {
            var refusal = _closeReason ?? Refusal.Of(failure);
            if (refusal is null)
                LogViewFailed(failure);
            refusal ??= Refusal.Internal;
            _session.OnRefused(refusal, arguments is [_, JsonElement view] ? RejectionLog.TextIn(view, "topic") : null);
            throw new HubException(refusal.Message).WithCode(refusal.Code.ToString());
        }
    }

    public ValueTask SendAsync(FeedMessage message)
    {
        if (_closeReason is not null)
            return default;

        _hasDataById[message.ViewId!] = true;
        _raise("presence_view", [WireValues.ToJson(message.ViewId), JsonElement.Parse(message.Payload.Utf8)]);
        return default;
    }

    public Task ReportViewClosedAsync(string id, Refusal reason)
    {
        if (_hasDataById.TryRemove(id, out _))
            _raise("presence_view_closed", [WireValues.ToJson(id), NoticeOf(reason)]);
        return Task.CompletedTask;
    }

    public void Abort() => Close(Refusal.ConnectionClosed);

    /// <summary>Stops all delivery, and then empties the views. The client reconnects unless the reason forbids it.</summary>
    public void Close(Refusal reason)
    {
        if (Interlocked.CompareExchange(ref _closeReason, reason, null) is not null)
            return;

        _page.SessionClosed -= Close;
        var unwatching = Task.WhenAll(_hasDataById.Keys.Select(_views.UnwatchAsync));
        _session.Registry.Background.Observe(nameof(CircuitViewConnection), ReportClosedAsync(unwatching, reason));
    }

    private static JsonElement NoticeOf(Refusal reason) => JsonElement.Parse(PresencePayload.Notice(reason).Utf8);

    private async Task UnwatchAsync(string id)
    {
        await _views.UnwatchAsync(id);
        _hasDataById.TryRemove(id, out _);
    }

    // Unwatching fails if the session has closed, which has ended the views too.
    private async Task ReportClosedAsync(Task unwatching, Refusal reason)
    {
        await unwatching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        foreach (var (id, _) in _hasDataById.Where(view => view.Value))
            await ReportViewClosedAsync(id, reason);
        _raise("presence_closing", [NoticeOf(reason)]);
        _closed.SetResult(null);
    }

    [LoggerMessage(3410, LogLevel.Error, "Failed to open a presence view for a Blazor page")]
    private partial void LogViewFailed(Exception failure);
}
