using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Calls;
using PresenceTracker.SignalR.Hubs.Clients;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>
/// A ready-made hub that exposes the methods of <see cref="HubPresence"/> to clients. Map it as it is, derive your own hub from it, or use
/// <see cref="HubPresence"/> in any other hub.
/// </summary>
/// <remarks>A derived hub can override these methods. One that hides or overloads a method fails at startup.</remarks>
// A new method needs a row in PresenceMethods.
// CallAsync records a failed call under the given topic and key, and throws a rejection as a HubException, whose text reaches the client.
[ConnectionEndpoint]
[ClientEndpoint]
public class PresenceHub(HubPresence presence) : Hub
{
    // The caller's state. Unlike Of(Context), it accepts any hub protocol, so it is only for calls that send the client no presence data.
    private HubClient Client => presence.Connections.OfAnyProtocol(Context);

    /// <inheritdoc cref="HubPresence.JoinAsync(HubCallerContext, string, string?, Meta?)"/>
    /// <param name="meta">A JSON object; null for an empty one.</param>
    public virtual Task<string> Join(string topic, string? key, JsonElement? meta) =>
        presence.CallAsync(Context, (topic, key), () => presence.Of(Context).JoinAsync(topic, key, MetaOf(meta)));

    /// <summary>Like <see cref="Join"/>, but sends the client no presence list.</summary>
    /// <remarks>
    /// If your hub overrides <see cref="Join"/>, this method fails with <c>InvalidRequest</c> unless you override it too, so that clients
    /// cannot bypass your checks.
    /// </remarks>
    /// <inheritdoc cref="Join"/>
    public virtual Task<string> TrackPresence(string topic, string? key, JsonElement? meta) =>
        presence.CallAsync(Context, (topic, key), () => Client.Presences.JoinAsync(topic, key, MetaOf(meta), feed: FeedKind.None));

    /// <inheritdoc cref="HubPresence.WatchViewAsync(HubCallerContext, string, JsonElement)"/>
    /// <remarks>
    /// If your hub overrides <see cref="Watch"/>, <see cref="WatchCount"/> or <see cref="List"/>, this method fails with
    /// <c>InvalidRequest</c> unless you override it too, so that clients cannot bypass your checks.
    /// </remarks>
    public virtual Task WatchPresenceView(string id, JsonElement query) =>
        presence.WatchViewAsync(Context, id, query, allowExtendedQueries: !IsOverridden(WatchPresenceView));

    /// <inheritdoc cref="HubPresence.UnwatchViewAsync"/>
    public virtual Task UnwatchPresenceView(string id) => presence.UnwatchViewAsync(Context, id);

    /// <inheritdoc cref="HubPresence.WatchAsync"/>
    public virtual Task Watch(string topic) => presence.WatchListAsync(Context, topic, CallOrigin.Client);

    /// <summary>
    /// Sends the client the topic's counts, as <c>presence_count(topic, {keys, metas})</c>, instead of its presence list and changes: once
    /// now, and then at most once per <see cref="PresenceHubOptions.CountInterval"/> when the count changes. Call it before
    /// or after joining. The connection's presence is not affected. <see cref="Watch"/> switches back.
    /// </summary>
    public virtual Task WatchCount(string topic) =>
        presence.CallAsync(Context, (topic, null), () =>
            presence.Of(Context).JoinAsync(new(topic, Key: null, Meta.Empty, FeedKind.Count) { KeepsPresence = true })
        );

    /// <inheritdoc cref="HubPresence.UpdateAsync(HubCallerContext, string, Meta)"/>
    public virtual Task<string> Update(string topic, JsonElement? meta) =>
        presence.CallAsync(Context, (topic, null), () => Client.Presences.UpdateAsync(topic, MetaOf(meta)));

    /// <inheritdoc cref="HubPresence.LeaveAsync"/>
    public virtual Task Leave(string topic) => presence.CallAsync(Context, (topic, null), () => Client.Presences.LeaveAsync(topic));

    /// <inheritdoc cref="HubPresence.ListAsync(HubCallerContext, string)"/>
    public virtual Task<object> List(string topic) => presence.ListAsync(Context, topic, CallOrigin.Client);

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
    /// Needs <c>MapPresenceHub</c> and <see cref="PresenceHubOptions.RenewTokensInPlace"/>. Hub filters do not see this call.
    /// </summary>
    /// <param name="token">Null to keep the current token.</param>
    /// <returns>The seconds until the connection's authentication expires; null if it does not.</returns>
    public Task<double?> RenewPresenceToken(string? token) =>
        presence.CallAsync(Context, default, () => Client.Identity.RenewTokenAsync(token));

    /// <summary>Returns the caller's own user ID, which is its key if it joins without one; null if the caller is anonymous.</summary>
    public virtual Task<string?> GetPresenceUserId() => presence.CallAsync(Context, default, () => Task.FromResult(Context.UserIdentifier));

    /// <summary>Returns whether each key is online in any topic.</summary>
    public virtual Task<IReadOnlyDictionary<string, bool>> IsOnline(IReadOnlyList<string> keys) =>
        presence.CallAsync(Context, default, () => presence.Of(Context).Keys.LookUpAsync(keys, Client.Session.Tracker.IsOnline));

    /// <inheritdoc cref="HubPresence.SecondsSinceSeenAsync"/>
    public virtual Task<IReadOnlyDictionary<string, long?>> SecondsSinceSeen(IReadOnlyList<string> keys) =>
        presence.SecondsSinceSeenAsync(Context, keys);

    /// <inheritdoc cref="HubPresence.SendAsync"/>
    public virtual Task SendToTopic(string topic, string name, JsonElement payload) =>
        presence.CallAsync(Context, (topic, null), () => presence.Of(Context).SendAsync(topic, name, payload));

    /// <inheritdoc cref="HubPresence.ListenAsync"/>
    public virtual Task ListenToTopic(string topic) =>
        presence.CallAsync(Context, (topic, null), () => presence.Of(Context).ListenAsync(topic, presence.Connections.Of(Context)));

    /// <inheritdoc cref="HubPresence.UnlistenAsync"/>
    public virtual Task UnlistenToTopic(string topic) => presence.UnlistenAsync(Context, topic);

    /// <summary>
    /// Sends <c>presence_flushed</c> after all the messages for this connection that were published before the call, on any node. A client
    /// that is moving to another node calls it before it closes this connection. Hub filters do not see this call.
    /// </summary>
    public Task FlushPresenceMessages() =>
        presence.CallAsync(Context, default, () => presence.Connections.Of(Context).FlushMessagesAsync());

    /// <inheritdoc cref="HubPresence.EnableNoticesAsync"/>
    public virtual Task EnablePresenceNotices() => presence.EnableNoticesAsync(Context);

    /// <summary>
    /// Lets this connection's presence calls about different topics run concurrently. Calls about one topic stay in order. See
    /// <see cref="PresenceHubOptions.AllowConcurrentHubCode"/>. Hub filters do not see this call.
    /// </summary>
    public Task EnableConcurrentPresenceCalls()
    {
        ConnectionCalls.Of(Context).MayOverlap = true;
        return Task.CompletedTask;
    }

    /// <summary>
    /// Gives this connection a client ID, if its URL could not carry one. Its presences supersede those of the client's earlier
    /// connections. Hub filters do not see this call.
    /// </summary>
    /// <param name="identity"><c>ID[.ATTEMPT[.PLACE]]</c>: the ID, a rising number, and the last <c>presence_login</c> value.</param>
    public Task IdentifyPresenceClient(string identity) =>
        presence.CallAsync(Context, default, () => HubClientIds.IdentifyOpenConnectionAsync(Client, GetType(), identity ?? ""));

    internal static Meta MetaOf(JsonElement? meta) =>
        meta is { ValueKind: not JsonValueKind.Null } given ? Metas.Parse(JsonMarshal.GetRawUtf8Value(given)) : Meta.Empty;

    // An override may hold the application's access checks, which must not be bypassed by another method or query that they do not cover.
    private static bool IsOverridden(Delegate method) => method.Method.DeclaringType != typeof(PresenceHub);
}
