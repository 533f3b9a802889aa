using System.Collections.Concurrent;
using PresenceTracker.Messages;
using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions;

// The messages that the connection sends, and those that it listens to.
internal sealed partial class ConnectionPresences
{
    // The subscriptions of a hub client. A socket's channels own theirs. Also read outside the call lock.
    private volatile ConcurrentDictionary<string, MessageListener>? _listeners;

    /// <summary>Publishes a message under the connection's key in the topic.</summary>
    public Task SendAsync<TPayload>(string topic, string name, TPayload payload)
    {
        ArgumentNullException.ThrowIfNull(topic);

        // Serialized here and not by the tracker, because the rate limit needs the size first.
        return SendAsync(topic, name, MessageCheck.Serialize(payload, _tracker.JsonSerializerOptions), fallbackKey: null, except: null);
    }

    /// <summary>
    /// Publishes a message. It waits for backpressure from other nodes outside the call lock, so other calls can proceed.
    /// </summary>
    /// <param name="fallbackKey">The sender key to use if the connection is not present but may join under it; null for none.</param>
    /// <param name="except">The sender's own listener, if it does not want the message back.</param>
    public async Task SendAsync(string topic, string name, ReadOnlyMemory<byte> json, string? fallbackKey, MessageListener? except)
    {
        Session.TakeMessage(json.Length);
        _tracker.Settings.CheckTopic(topic);
        _tracker.Settings.CheckMessage(name, sender: null, json.Length);
        var key = await ExclusiveAsync(() =>
        {
            // A presence that only the server has tracked supplies the sender's key only if the client itself could join with its key.
            var presence = FindOwnPresence(topic);
            return presence is { HasClientJoined: false }
                ? Session.CheckSendAsync(topic, key: null, fallbackKey: presence.Key, name, _end.Token)
                : Session.CheckSendAsync(topic, presence?.Key, fallbackKey, name, _end.Token);
        });
        var message = new TopicMessage(topic, name, json, key);
        except?.Skipped = message;
        try
        {
            await _tracker.PublishAsync(message, _end.Token);
        }
        finally
        {
            except?.Skipped = null;
        }
    }

    /// <summary>Sends the connection the topic's messages from now on, whether it has joined the topic or not.</summary>
    public async Task ListenAsync(string topic, IMessageSink sink)
    {
        var listener = await ExclusiveAsync(async () =>
        {
            var presence = FindOwnPresence(topic);
            var listeners = _listeners ??= new(concurrencyLevel: 1, capacity: 3, StringComparer.Ordinal);
            if (listeners.TryGetValue(topic, out var existing))
                return existing;

            _tracker.Settings.CheckTopic(topic);
            Session.CheckTopics(listeners.Count + 1);

            // The right to join includes the right to listen.
            if (presence is not { HasClientJoined: true })
                await Session.CheckListAsync(topic, _end.Token);
            else if (!presence.TryTakeFirstListen())
                Session.EnforceCallRateLimit();

            var added = listeners[topic] = NewListener(topic, sink);
            added.Start();
            return added;
        });

        try
        {
            // Outside the call lock, because an unresponsive node delays this for a second.
            await listener.Ready.WaitAsync(_end.Token);
        }
        catch
        {
            _listeners!.TryRemove(KeyValuePair.Create(topic, listener));
            await listener.EndAsync();
            throw;
        }
    }

    public Task UnlistenAsync(string topic) =>
        ExclusiveAsync(() =>
        {
            ArgumentNullException.ThrowIfNull(topic);
            _ = EndListenerAsync(topic);
            return Task.FromResult(topic);
        });

    /// <summary>A listener that has not started. The caller has authorized it, and ends it.</summary>
    public MessageListener NewListener(string topic, IMessageSink sink) => Session.Registry.Messages.Add(topic, Session.Outbox, sink);

    /// <returns>Completes when no write of the topic's messages is in progress.</returns>
    private Task EndListenerAsync(string topic) =>
        _listeners?.TryRemove(topic, out var listener) == true ? listener.EndAsync() : Task.CompletedTask;
}
