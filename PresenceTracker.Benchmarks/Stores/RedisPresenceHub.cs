using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.Benchmarks.Stores;

/// <summary>
/// A presence hub without the tracker: SignalR groups on the Redis backplane, and <see cref="RedisPresences"/>. Its methods and payloads
/// match those of our hub. It has no authorization, limits or leave grace.
/// </summary>
internal sealed class RedisPresenceHub(RedisPresences presences) : Hub
{
    public async Task<string> Join(string topic, string key, JsonElement meta)
    {
        // The connection subscribes before it reads the list, so it cannot miss a change in between.
        await Groups.AddToGroupAsync(Context.ConnectionId, topic);
        var presence = RedisPresence.Create(key, meta, previous: null);
        Context.Items[topic] = presence;
        await presences.JoinAsync(topic, Context.ConnectionId, presence, Clients.Caller);
        return presence.Ref;
    }

    public async Task<string> Update(string topic, JsonElement meta)
    {
        // The previous meta is kept with the connection, which saves a read from Redis.
        var previous = PresenceIn(topic);
        var presence = RedisPresence.Create(previous.Key, meta, previous);
        Context.Items[topic] = presence;
        await presences.UpdateAsync(topic, Context.ConnectionId, presence, previous);
        return presence.Ref;
    }

    public Task ListenToTopic(string topic) => Groups.AddToGroupAsync(Context.ConnectionId, topic);

    public Task SendToTopic(string topic, string name, JsonElement payload) =>
        Clients
            .Group(topic)
            .SendAsync(
                "presence_message",
                topic,
                new
                {
                    name,
                    payload,
                    sender = PresenceIn(topic).Key,
                }
            );

    public override Task OnDisconnectedAsync(Exception? exception) =>
        Task.WhenAll(Context.Items.Keys.OfType<string>().Select(topic => presences.LeaveAsync(topic, Context.ConnectionId)));

    private RedisPresence PresenceIn(string topic) =>
        Context.Items[topic] as RedisPresence ?? throw new HubException($"The connection has not joined '{topic}'.");
}
