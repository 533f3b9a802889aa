using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.Logging;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Sending;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Core;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.Blazor;

/// <summary>Stands in for the SignalR hub, for the .NET presence client of a Blazor Server page (circuit). Thread-safe.</summary>
/// <remarks>Runs its calls for views (live queries), messages and the friends list (watched users) on the page's session.</remarks>
internal sealed partial class CircuitConnection : IViewClient, IMessageSink
{
    private readonly CircuitClient _page;
    private readonly ClientSession _session;
    private readonly ConnectionViews _views;
    private readonly ConnectionKeys _keys;
    private readonly CircuitListeners _listeners;
    private readonly Action<string, JsonElement[]> _raise;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource<Exception?> _closed = new();

    // The ids of the open views, and whether each has shown data.
    private readonly ConcurrentDictionary<string, bool> _hasDataById = new(concurrencyLevel: 1, capacity: 3);
    private volatile bool _hasFriendsList;
    private volatile Refusal? _closeReason;

    /// <param name="raise">Passes a hub event, with its name and arguments, to the client.</param>
    public CircuitConnection(CircuitPresence presence, TopicFeeds feeds, Action<string, JsonElement[]> raise, ILogger logger)
    {
        var page = presence.Client;
        var session = page.GetOrStartSession();
        (_page, _session, _raise, _logger) = (page, session, raise, logger);
        (_views, _keys, _listeners) = (new(session, feeds, this), new(session, this), new(presence, session, this, ReportEnded));
        page.FriendsListEnded += ReportFriendsListEnded;
        page.SessionClosed += Close;
        if (session.CloseReason is { } reason)
            Close(reason);
    }

    public Task<Exception?> Closed => _closed.Task;

    public bool WantsNotices => true;

    /// <exception cref="HubException">The call was rejected.</exception>
    public async Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        try
        {
            _closeReason?.Throw();
            if ((method, arguments) is ("SecondsSinceSeen", [string[] keys]))
                return WireValues.ToJson(await _keys.LookUpAsync<long?>(keys, _session.Tracker.SecondsSinceSeenAsync));

            await CallAsync(method, arguments);
            return WireValues.ToJson(null);
        }
        catch (Exception failure)
        {
            var refusal = _closeReason ?? Refusal.Of(failure);
            if (refusal is null)
                LogCallFailed(failure, method);
            refusal ??= Refusal.Internal;
            _session.OnRefused(refusal, TopicOf(method, arguments));
            throw new HubException(refusal.Message).WithCode(refusal.Code.ToString());
        }
    }

    public ValueTask SendAsync(FeedMessage message)
    {
        if (_closeReason is not null)
            return default;

        if (message.ViewId is { } id)
            _hasDataById[id] = true;
        var payload = JsonElement.Parse(message.Payload.Utf8);
        _raise(message.Name, (message.ViewId ?? message.Topic) is { } subject ? [WireValues.ToJson(subject), payload] : [payload]);
        return default;
    }

    public ValueTask SendAsync(SharedMessage message) => SendAsync(message.EncodedWithId(FeedMessage.Message));

    public ValueTask ReportGapAsync(string topic)
    {
        _raise("presence_missed", [WireValues.ToJson(topic)]);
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
        _page.FriendsListEnded -= ReportFriendsListEnded;
        var unsubscribing = Task.WhenAll([
            .. _hasDataById.Keys.Select(_views.UnwatchAsync),
            _listeners.CloseAsync(),
            _hasFriendsList ? _session.CallAsync(new(SlotKind.Friends), new UnsubscribeCall()) : Task.CompletedTask,
        ]);
        _session.Registry.Background.Observe(nameof(CircuitConnection), ReportClosedAsync(unsubscribing, reason));
    }

    private static JsonElement NoticeOf(Refusal reason) => JsonElement.Parse(PresencePayload.Notice(reason).Utf8);

    private static string? TopicOf(string method, object?[] arguments) =>
        (method, arguments) switch
        {
            ("WatchPresenceView", [_, JsonElement query]) => RejectionLog.TextIn(query, "topic"),
            ("ListenToTopic" or "SendToTopic", [string topic, ..]) => topic,
            _ => null,
        };

    private Task CallAsync(string method, object?[] arguments)
    {
        if (method is "WatchPresenceKeys" or "SubscribeKeys")
            _hasFriendsList = true;
        return (method, arguments) switch
        {
            ("WatchPresenceView", [string id, JsonElement query]) => WatchViewAsync(id, query),
            ("UnwatchPresenceView", [string id]) => UnwatchViewAsync(id),
            ("WatchPresenceKeys", [string[] keys, int offset, int total]) => _keys.WatchAsync(keys, offset, total),
            ("SubscribeKeys", [string[] keys]) => _keys.WatchAsync(keys),
            ("ListenToTopic", [string topic]) => _listeners.ListenAsync(topic),
            ("SendToTopic", [string topic, string name, JsonElement payload]) => SendToTopicAsync(topic, name, payload),

            // The page joins topics without this connection. So a Leave only stops the topic's messages, and keeps the presence.
            ("UnlistenToTopic" or "Leave", [string topic]) => _listeners.UnlistenAsync(topic),
            _ => throw new NotSupportedException($"The hub method {method} is not available in a circuit."),
        };
    }

    private Task WatchViewAsync(string id, JsonElement query)
    {
        _hasDataById.TryAdd(id, false);
        return _views.WatchAsync(id, ViewQueryJson.Parse(query));
    }

    private async Task UnwatchViewAsync(string id)
    {
        await _views.UnwatchAsync(id);
        _hasDataById.TryRemove(id, out _);
    }

    private Task SendToTopicAsync(string topic, string name, JsonElement payload) =>
        new MessageSend(_session, topic, name, _session.Tracker.SerializePayload(payload)).RunAsync();

    /// <param name="topic">Null for the friends list.</param>
    private void ReportEnded(string? topic, Refusal reason)
    {
        if (_closeReason is null)
            _raise("presence_ended", [WireValues.ToJson(topic), NoticeOf(reason)]);
    }

    private void ReportFriendsListEnded(Refusal reason) => ReportEnded(topic: null, reason);

    // Unsubscribing fails if the session has closed, which has ended the subscriptions too.
    private async Task ReportClosedAsync(Task unsubscribing, Refusal reason)
    {
        await unsubscribing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        foreach (var (id, _) in _hasDataById.Where(view => view.Value))
            await ReportViewClosedAsync(id, reason);
        _raise("presence_closing", [NoticeOf(reason)]);
        _closed.SetResult(null);
    }

    [LoggerMessage(3410, LogLevel.Error, "The call {Method} of a Blazor page failed")]
    private partial void LogCallFailed(Exception failure, string method);
}
