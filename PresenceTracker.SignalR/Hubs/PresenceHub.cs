using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>
/// A ready-made hub that exposes the methods of <see cref="HubPresence"/> to clients. Map it as it is, derive your own hub from it, or use
/// <see cref="HubPresence"/> in any other hub.
/// </summary>
/// <remarks>SignalR identifies methods by name. A derived hub that hides or overloads one of these fails at startup.</remarks>
// Method names avoid those that derived hubs are likely to have, such as Send and LastSeen.
public class PresenceHub(HubPresence presence) : Hub
{
    /// <summary>
    /// Adds the key to the topic's presence list, and sends the client that list and every later change. If the connection has already
    /// joined, its meta is replaced.
    /// </summary>
    /// <param name="key">Null for the id of the authenticated user.</param>
    /// <param name="meta">A JSON object; null for an empty one.</param>
    /// <returns>The ref of the presence.</returns>
    public virtual Task<string> Join(string topic, string? key, JsonElement? meta) =>
        presence.JoinAsClientAsync(Context, topic, key, ParseMeta(meta));

    /// <summary>Like <see cref="Join"/>, but sends the client no presence list.</summary>
    /// <remarks>
    /// If your hub overrides <see cref="Join"/>, this method fails with <c>InvalidRequest</c> unless you override it too, so that clients
    /// cannot bypass your checks.
    /// </remarks>
    /// <inheritdoc cref="Join"/>
    public virtual Task<string> TrackPresence(string topic, string? key, JsonElement? meta)
    {
        ThrowIfBypassing(TrackPresence, Join);
        return presence.JoinWithoutListAsClientAsync(Context, topic, key, ParseMeta(meta));
    }

    /// <inheritdoc cref="HubPresence.WatchViewAsync(HubCallerContext, string, JsonElement)"/>
    /// <remarks>
    /// If your hub overrides <see cref="Watch"/>, <see cref="WatchCount"/> or <see cref="List"/>, this method fails with
    /// <c>InvalidRequest</c> unless you override it too, so that clients cannot bypass your checks.
    /// </remarks>
    public virtual Task WatchPresenceView(string id, JsonElement query)
    {
        ThrowIfBypassing(WatchPresenceView, Watch, WatchCount, List);
        return presence.WatchViewAsync(Context, id, query);
    }

    /// <inheritdoc cref="HubPresence.UnwatchViewAsync"/>
    public virtual Task UnwatchPresenceView(string id) => presence.UnwatchViewAsync(Context, id);

    /// <inheritdoc cref="HubPresence.WatchAsync"/>
    public virtual Task Watch(string topic) => presence.WatchAsClientAsync(Context, topic);

    /// <inheritdoc cref="HubPresence.WatchCountAsync"/>
    public virtual Task WatchCount(string topic) => presence.WatchCountAsync(Context, topic);

    /// <inheritdoc cref="HubPresence.UpdateAsync(HubCallerContext, string, Meta)"/>
    public virtual Task<string> Update(string topic, JsonElement? meta) => presence.UpdateAsClientAsync(Context, topic, ParseMeta(meta));

    /// <inheritdoc cref="HubPresence.LeaveAsync"/>
    public virtual Task Leave(string topic) => presence.LeaveAsClientAsync(Context, topic);

    /// <inheritdoc cref="HubPresence.ListAsync"/>
    public virtual Task<object> List(string topic) => presence.ListAsync(Context, topic);

    /// <inheritdoc cref="HubPresence.SubscribeKeysAsync"/>
    public virtual Task SubscribeKeys(IReadOnlyList<string> keys) => presence.SubscribeKeysAsync(Context, keys);

    /// <inheritdoc cref="HubPresence.WatchKeysAsync"/>
    /// <remarks>
    /// If your hub overrides <see cref="SubscribeKeys"/>, this method fails with <c>InvalidRequest</c>, and clients use your override.
    /// To support both, also override this method, and call <see cref="HubPresence.WatchKeysAsync"/>.
    /// </remarks>
    public virtual Task WatchPresenceKeys(IReadOnlyList<string> keys, int offset, int total) =>
        !IsOverridden(SubscribeKeys)
            ? presence.WatchKeysAsync(Context, keys, offset, total)
            : throw Refusal.Invalid("This hub overrides SubscribeKeys. Call that method instead.").ToHubException();

    /// <summary>
    /// Replaces the connection's access token, and authorizes its subscriptions again. A token of another user closes the connection.
    /// Available only on an endpoint of <c>MapPresenceHub</c>.
    /// </summary>
    /// <param name="token">Null to keep the current token.</param>
    /// <returns>The seconds until the connection's authentication expires; null if it does not.</returns>
    public Task<double?> RenewPresenceToken(string? token) => presence.RenewTokenAsync(Context, token);

    /// <inheritdoc cref="HubPresence.IsOnlineAsync"/>
    public virtual Task<IReadOnlyDictionary<string, bool>> IsOnline(IReadOnlyList<string> keys) => presence.IsOnlineAsync(Context, keys);

    /// <inheritdoc cref="HubPresence.SecondsSinceSeenAsync"/>
    public virtual Task<IReadOnlyDictionary<string, long?>> SecondsSinceSeen(IReadOnlyList<string> keys) =>
        presence.SecondsSinceSeenAsync(Context, keys);

    /// <inheritdoc cref="HubPresence.SendAsync"/>
    public virtual Task SendToTopic(string topic, string name, JsonElement payload) => presence.SendAsync(Context, topic, name, payload);

    /// <inheritdoc cref="HubPresence.ListenAsync"/>
    public virtual Task ListenToTopic(string topic) => presence.ListenAsync(Context, topic);

    /// <inheritdoc cref="HubPresence.UnlistenAsync"/>
    public virtual Task UnlistenToTopic(string topic) => presence.UnlistenAsync(Context, topic);

    /// <inheritdoc cref="HubPresence.EnableNoticesAsync"/>
    public virtual Task EnablePresenceNotices() => presence.EnableNoticesAsync(Context);

    internal static Meta MetaOf(JsonElement? meta) =>
        meta is { ValueKind: not JsonValueKind.Null } given ? Metas.Parse(JsonMarshal.GetRawUtf8Value(given)) : Meta.Empty;

    private bool IsOverridden(Delegate method) => GetType() != typeof(PresenceHub) && method.Method.DeclaringType != typeof(PresenceHub);

    /// <param name="equivalents">Other methods that give the same access. A hub written for an earlier release guards only those.</param>
    private void ThrowIfBypassing(Delegate called, params Delegate[] equivalents)
    {
        if (!IsOverridden(called) && Array.Find(equivalents, IsOverridden) is { } guarded)
            throw Refusal
                .Invalid($"This hub overrides {guarded.Method.Name}, so it must also override {called.Method.Name} to offer it.")
                .ToHubException();
    }

    // SignalR hides the message of any other exception from the client.
    private static Meta ParseMeta(JsonElement? meta)
    {
        try
        {
            return MetaOf(meta);
        }
        catch (InvalidMetaException refused)
        {
            throw Refusal.Of(refused).ToHubException();
        }
    }
}
