using System.Globalization;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.Clients.Model;

/// <summary>The hub's side of one connection. Calls, replies and events each stay in order, but have independent random delays.</summary>
internal sealed class SimulatedConnection
{
    private readonly SimulatedServer _server;
    private readonly Dictionary<string, Action<JsonElement[]>> _handlers;
    private readonly TaskCompletionSource<Exception?> _closed = new();
    private readonly Dictionary<string, string> _feeds = [];
    private readonly HashSet<string> _listeners = [];
    private readonly TimeSpan _lag;
    private string[] _rejectedKeys = [];
    private string[] _uploadedKeys = [];
    private bool _usesSubscribeKeys;
    private TimeSpan _expiresAt;
    private TimeSpan _lastCallAt;
    private TimeSpan _lastReplyAt;
    private TimeSpan _lastEventAt;

    public SimulatedConnection(SimulatedServer server, string token, Dictionary<string, Action<JsonElement[]>> handlers)
    {
        (_server, _handlers) = (server, handlers);
        _lag = TimeSpan.FromMilliseconds(server.Random.Next(800));
        Authenticate(token);
        server.Connections.Add(this);
    }

    public Task<Exception?> Closed => _closed.Task;

    public string[] WatchedKeys { get; private set; } = [];

    public Dictionary<string, SimulatedView> Views { get; } = [];

    private VirtualScheduler Time => _server.Time;

    public TopicUse UseOf(string topic) =>
        new(
            _feeds.GetValueOrDefault(topic),
            _server.FindPresence(topic, this) is { } own ? $"{own.Key} {own.Meta}" : null,
            _listeners.Contains(topic)
        );

    public Task<JsonElement> InvokeAsync(string method, object?[] arguments)
    {
        _server.Calls.Add(method + JsonSerializer.Serialize(arguments));
        var reply = new TaskCompletionSource<JsonElement>();
        Deliver(ref _lastCallAt, TimeSpan.Zero, () =>
        {
            var result =
                _server.IsBasicHub && method is "RenewPresenceToken" or "WatchPresenceKeys" or "WatchPresenceView" or "TrackPresence"
                    ? new Rejection("", "Method does not exist.")
                : _server.TakeError(method) is { } code ? new Rejection(code, "Injected.")
                : Execute(method, arguments);
            Deliver(ref _lastReplyAt, _server.NextReplyDelay, () =>
            {
                if (result is Rejection rejection)
                    reply.SetException(new HubException($"Failed to invoke '{method}'. {rejection.Code}HubException: {rejection.Reason}"));
                else
                    reply.SetResult(JsonSerializer.SerializeToElement(result));
            });
            _server.NextReplyDelay = TimeSpan.Zero;
        });
        return reply.Task;
    }

    public void Close(Exception? error)
    {
        _server.Connections.Remove(this);
        _feeds.Keys.ToList().ForEach(Leave);
        _closed.TrySetResult(error);
    }

    /// <summary>Delivers the notice immediately, even after the connection has closed, as SignalR can.</summary>
    public void DeliverClosingNotice(string code) =>
        _handlers["presence_closing"]([JsonSerializer.SerializeToElement(new { code, reason = "Closed." })]);

    /// <summary>Removes the presence, as an operator does.</summary>
    public void Remove(string topic)
    {
        Leave(topic);
        Send("presence_removed", topic, new Rejection(PresenceErrorCodes.Disconnected, "Spam."));
    }

    public void RejectDeferredUpdate(string topic) => Send("presence_update_rejected", topic, Forbidden(topic));

    public void Reauthorize()
    {
        foreach (var (id, view) in Views.Where(entry => IsDenied(entry.Value)).ToList())
        {
            Views.Remove(id);
            Send("presence_view_closed", id, Forbidden(view.Topic!));
        }

        SendViewFrames();
        foreach (var topic in _feeds.Keys.Union(_listeners).Where(_server.Denied.Contains).ToList())
        {
            Leave(topic);
            Send("presence_ended", topic, Forbidden(topic));
        }

        if (_usesSubscribeKeys && WatchedKeys.FirstOrDefault(_server.Denied.Contains) is { } key)
        {
            WatchedKeys = [];
            Send("presence_ended", null, Forbidden(key));
        }
        else if (!WatchedKeys.Where(_server.Denied.Contains).SequenceEqual(_rejectedKeys))
        {
            WatchKeys(WatchedKeys, isRecheck: true);
        }
    }

    public void OnPresenceChanged(string topic, string key, object diff)
    {
        if (_feeds.GetValueOrDefault(topic) == "list")
            Send("presence_diff", topic, diff);

        SendViewFrames();
        string[] keys = [key];
        if (WatchedKeys.Except(_rejectedKeys).Contains(key))
            Send("keys_diff", new { online = keys.Where(_server.IsOnline), offline = _server.IsOnline(key) ? [] : keys });
    }

    public void Send(string name, params object?[] arguments)
    {
        var json = Array.ConvertAll(arguments, argument => JsonSerializer.SerializeToElement(argument, JsonSerializerOptions.Web));
        Deliver(ref _lastEventAt, TimeSpan.Zero, () => _handlers[name](json));
    }

    public void Offer(string topic, object message) => Time.After(_lag, () =>
        {
            if (_listeners.Contains(topic))
                Send("presence_message", topic, message);
        });

    private static Rejection Forbidden(string name) => new(PresenceErrorCodes.Forbidden, $"No access to {name}.");

    private bool IsDenied(SimulatedView view) => view.Topic is not null && _server.Denied.Contains(view.Topic);

    private void SendViewFrames()
    {
        foreach (var (id, view) in Views)
        {
            if (view.NextFrame() is { Count: > 0 } frame)
                Send("presence_view", id, frame);
        }
    }

    /// <returns>The method's result, or a <see cref="Rejection"/>.</returns>
    private object? Execute(string method, object?[] arguments)
    {
        switch (method, arguments)
        {
            case ("RenewPresenceToken", [var token]):
                if (token is string text)
                    Authenticate(text);
                return (_expiresAt - Time.Now).TotalSeconds;
            case ("presence.probe", []):
                return new Rejection("", "Method does not exist.");
            case ("FlushPresenceMessages", []):
                Time.After(_lag, () => Send("presence_flushed"));
                return null;
            case ("SubscribeKeys", [string[] keys]):
                if (keys.FirstOrDefault(_server.Denied.Contains) is { } denied)
                    return Forbidden(denied);
                _usesSubscribeKeys = true;
                WatchKeys(keys, isRecheck: false);
                return null;
            case ("WatchPresenceKeys", [string[] keys, int offset, int total]):
                _uploadedKeys = [.. _uploadedKeys[..offset], .. keys];
                if (_uploadedKeys.Length == total)
                    WatchKeys(_uploadedKeys, isRecheck: false);
                return null;
            case ("WatchPresenceView", [string id, JsonElement query]):
                var view = new SimulatedView(_server, query);
                if (IsDenied(view))
                    return Forbidden(view.Topic!);
                Views[id] = view;
                SendViewFrames();
                return null;
            case ("UnwatchPresenceView", [string id]):
                Views.Remove(id);
                return null;
            default:
                return ExecuteInTopic(method, (string)arguments[0]!, arguments);
        }
    }

    private Rejection? ExecuteInTopic(string method, string topic, object?[] arguments)
    {
        var key = _server.FindPresence(topic, this)?.Key;
        switch (method)
        {
            case "Join" or "TrackPresence" when key is not null && !key.Equals(arguments[1]):
                return new(PresenceErrorCodes.AlreadyJoined, "Leave first.");
            case "Join" or "TrackPresence" or "Watch" when !_feeds.ContainsKey(topic) && _feeds.Count == _server.TopicsMax:
                return new(PresenceErrorCodes.LimitExceeded, "Too many topics.");
            case "Join" or "TrackPresence" or "Watch" or "ListenToTopic" when _server.Denied.Contains(topic):
                return Forbidden(topic);
            case "Update" or "SendToTopic" when key is null:
            case "Leave" when !_feeds.ContainsKey(topic):
                return new(PresenceErrorCodes.NotJoined, "Join first.");
            case "Join":
                _server.SetPresence(topic, this, (string)arguments[1]!, $"{arguments[2]}");
                StartList(topic);
                break;
            case "TrackPresence":
                _feeds[topic] = "none";
                _server.SetPresence(topic, this, (string)arguments[1]!, $"{arguments[2]}");
                break;
            case "Watch":
                _server.SetPresence(topic, this, key: null);
                StartList(topic);
                break;
            case "Update":
                _server.SetPresence(topic, this, key, $"{arguments[1]}");
                break;
            case "Leave":
                Leave(topic);
                break;
            case "ListenToTopic":
                _listeners.Add(topic);
                break;
            case "UnlistenToTopic":
                _listeners.Remove(topic);
                break;
            case "SendToTopic":
                foreach (var listener in _server.Connections.Where(connection => connection._listeners.Contains(topic)))
                    listener.Send("presence_message", topic, new RoomMessage((string)arguments[1]!, (JsonElement)arguments[2]!, key));
                break;
        }

        return null;
    }

    private void Authenticate(string token)
    {
        var expiresAt = _expiresAt = TimeSpan.FromTicks(long.Parse(token, CultureInfo.InvariantCulture));
        Time.After(expiresAt > Time.Now ? expiresAt - Time.Now : TimeSpan.Zero, () =>
        {
            if (_expiresAt != expiresAt)
                return;
            Send("presence_closing", new Rejection(PresenceErrorCodes.TokenExpired, "The token has expired."));
            Deliver(ref _lastEventAt, TimeSpan.Zero, () => Close(new HubException("The server closed the connection.")));
        });
    }

    private void StartList(string topic)
    {
        _feeds[topic] = "list";
        Send("presence_state", topic, _server.StateOf(topic));
    }

    private void Leave(string topic)
    {
        _feeds.Remove(topic);
        _listeners.Remove(topic);
        _server.SetPresence(topic, this, key: null);
    }

    private void WatchKeys(string[] keys, bool isRecheck)
    {
        (WatchedKeys, _rejectedKeys) = (keys, [.. keys.Where(_server.Denied.Contains)]);
        if (isRecheck || _rejectedKeys.Length > 0)
            Send("presence_keys_rejected", _rejectedKeys.ToDictionary(key => key, Forbidden));
        if (keys.Length > 0)
            Send("keys_state", keys.Except(_rejectedKeys).Where(_server.IsOnline));
    }

    /// <param name="lastAt">When the previous item of the same stream arrives. This one cannot arrive earlier.</param>
    private void Deliver(ref TimeSpan lastAt, TimeSpan extraDelay, Action arrive)
    {
        var at = Time.Now + extraDelay + TimeSpan.FromMilliseconds(_server.Random.Next(1, 40));
        lastAt = at > lastAt ? at : lastAt;
        Time.After(lastAt - Time.Now, () =>
        {
            if (!Closed.IsCompleted)
                arrive();
        });
    }

    private sealed record Rejection(string Code, string Reason);
}
