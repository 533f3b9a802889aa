using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Sessions.Inspection;

namespace PresenceTracker.SignalR.Hubs;

/// <summary>
/// Adds presence to the methods of any hub. Presences live as long as their SignalR connection. Pass the hub's <see cref="Hub.Context"/> to
/// each method. Thread-safe.
/// </summary>
/// <remarks>
/// <para>A client that joins or watches a topic receives <c>presence_state(topic, state)</c> and then <c>presence_diff(topic, diff)</c> for
/// every later change, once and in order. Your hub does not need to send anything, or to handle disconnects.</para>
/// <para>A topic that you pass needs no <see cref="PresenceHubOptions.AllowTopics"/>, so check one that comes from the client. The
/// authorizer and bans apply.</para>
/// <para>SignalR's JSON and MessagePack protocols are supported. With another protocol, such as Newtonsoft's, a connection can only
/// track, update and leave.</para>
/// <para>A slow client's diffs collapse into one. SignalR closes a connection that accepts no data for <c>TransportSendTimeout</c>, which
/// is 10 seconds by default.</para>
/// <para>A rejected call throws <see cref="HubException"/> with the reason, and changes nothing. If the node has stopped, the connection is
/// closed instead, so that the client reconnects to another node.</para>
/// </remarks>
public sealed class HubPresence
{
    private readonly Tracker _tracker;
    private readonly RejectionLog _rejections;

    internal HubPresence(HubConnections connections) =>
        (Connections, _tracker, _rejections) = (connections, connections.Sessions.Tracker, connections.Sessions.Rejections);

    internal HubConnections Connections { get; }

    /// <summary>
    /// Adds the key to the topic's presence list, and sends the client that list and every later change. If the connection has already
    /// joined, its meta is replaced.
    /// </summary>
    /// <param name="key">Null for the id of the authenticated user.</param>
    /// <returns>The ref of the presence.</returns>
    public Task<string> JoinAsync(HubCallerContext connection, string topic, string? key, Meta? meta = null) =>
        JoinAsync<Meta>(connection, topic, key, meta ?? Meta.Empty);

    /// <summary>Joins the topic with a meta that is serialized from an object.</summary>
    /// <inheritdoc cref="JoinAsync(HubCallerContext, string, string?, Meta?)"/>
    // [Optional] allows a call with "meta:" and no key. An overload without the key would take a key of another type for the meta.
    public Task<string> JoinAsync<TMeta>(HubCallerContext connection, string topic, [Optional] string? key, TMeta meta) =>
        CallAsync(connection, (topic, key), () => Of(connection).JoinAsync(topic, key, _tracker.CreateMeta(meta), CallOrigin.Application));

    /// <summary>
    /// Adds the key to the topic's presence list, or replaces its meta, without sending anything to the client. Use it if your client has
    /// its own protocol. Bans, the authorizer and the limits apply as they do to a join.
    /// </summary>
    /// <remarks>
    /// The client cannot change or end this presence through the methods of <see cref="PresenceHub"/>, and needs
    /// <see cref="IPresenceAuthorizer.MayListAsync"/> to read the topic. The authorizer sees <see cref="PresenceCaller.IsServerTracking"/>.
    /// </remarks>
    /// <param name="key">Null for the id of the authenticated user.</param>
    /// <returns>The ref of the presence.</returns>
    public Task<string> TrackAsync(HubCallerContext connection, string topic, string? key = null, Meta? meta = null) =>
        TrackAsync<Meta>(connection, topic, key, meta ?? Meta.Empty);

    /// <summary>Lists the authenticated user in the topic without sending anything to the client.</summary>
    /// <inheritdoc cref="TrackAsync(HubCallerContext, string, string?, Meta?)" path="/remarks|/returns"/>
    [OverloadResolutionPriority(1)] // Otherwise a value that converts to Meta would bind to the generic overload, and be published whole.
    public Task<string> TrackAsync(HubCallerContext connection, string topic, Meta? meta) => TrackAsync(connection, topic, key: null, meta);

    /// <summary>Lists the key in the topic without sending anything to the client. The meta is serialized from an object.</summary>
    /// <inheritdoc cref="TrackAsync(HubCallerContext, string, string?, Meta?)"/>
    public Task<string> TrackAsync<TMeta>(HubCallerContext connection, string topic, [Optional] string? key, TMeta meta) =>
        CallAsync(connection, (topic, key), () =>
            OfAnyProtocol(connection).JoinAsync(topic, key, _tracker.CreateMeta(meta), CallOrigin.ServerTracking)
        );

    /// <summary>
    /// Sends the client the topic's presence list and every later change, without adding the client to the list. Ends its presence in the
    /// topic, if it has one.
    /// </summary>
    public Task WatchAsync(HubCallerContext connection, string topic) => WatchListAsync(connection, topic, CallOrigin.Application);

    /// <summary>
    /// Replaces the meta of the connection's presence. An equal meta changes nothing. Of several updates within
    /// <see cref="PresenceHubOptions.UpdateInterval"/>, the first is published at once and the last at the end of the interval.
    /// </summary>
    /// <returns>The ref of the presence. It is new if a different meta was published.</returns>
    public Task<string> UpdateAsync(HubCallerContext connection, string topic, Meta meta) =>
        CallAsync(connection, (topic, null), () => OfAnyProtocol(connection).UpdateAsync(topic, meta, CallOrigin.Application));

    /// <inheritdoc cref="UpdateAsync(HubCallerContext, string, Meta)"/>
    public Task<string> UpdateAsync<TMeta>(HubCallerContext connection, string topic, TMeta meta) =>
        CallAsync(connection, (topic, null), () =>
            OfAnyProtocol(connection).UpdateAsync(topic, _tracker.CreateMeta(meta), CallOrigin.Application)
        );

    /// <summary>
    /// Ends the connection's presence in the topic immediately, and stops sending the client the topic's presence changes and messages.
    /// </summary>
    public Task LeaveAsync(HubCallerContext connection, string topic) =>
        CallAsync(connection, (topic, null), () => OfAnyProtocol(connection).LeaveAsync(topic, CallOrigin.Application));

    /// <summary>Returns the topic's list in the format of <c>presence_state</c>. The connection does not need to have joined.</summary>
    public Task<object> ListAsync(HubCallerContext connection, string topic) => ListAsync(connection, topic, CallOrigin.Application);

    /// <summary>
    /// Subscribes to a friends list. Sends <c>keys_state(keys)</c> with the keys that are online in any topic, and then
    /// <c>keys_diff({online, offline})</c>. Another call replaces the keys, and an empty list ends the subscription.
    /// </summary>
    public Task SubscribeKeysAsync(HubCallerContext connection, IReadOnlyCollection<string> keys) =>
        CallAsync(connection, default, () => Of(connection).Keys.WatchAsync(keys));

    /// <summary>
    /// Like <see cref="SubscribeKeysAsync"/>, for a list that arrives in parts. Keys that the authorizer rejects appear offline instead of
    /// failing the call, and are reported in <c>presence_keys_rejected({key: {code, reason}})</c>.
    /// </summary>
    /// <remarks>For chosen users of one topic with their metas, pass <c>ViewQuery.ForKeys</c> to <c>WatchViewAsync</c>.</remarks>
    /// <param name="offset">The number of keys in the earlier parts. 0 starts a new list.</param>
    /// <param name="total">The length of the whole list, at most <see cref="PresenceHubOptions.KeysMax"/>.</param>
    public Task WatchKeysAsync(HubCallerContext connection, IReadOnlyCollection<string> keys, int offset, int total) =>
        CallAsync(connection, default, () => Of(connection).Keys.WatchAsync(keys, offset, total));

    /// <summary>
    /// Returns the seconds since each key was last online: 0 if it is online, null if unknown. See <c>Tracker.LastSeenAsync</c>.
    /// </summary>
    public Task<IReadOnlyDictionary<string, long?>> SecondsSinceSeenAsync(HubCallerContext connection, IReadOnlyCollection<string> keys) =>
        CallAsync(connection, default, () => Of(connection).Keys.LookUpAsync<long?>(keys, _tracker.SecondsSinceSeenAsync));

    /// <summary>
    /// Sends a message to the topic's listeners on every node, subject to the authorizer and the message rate limits. The sender is the
    /// connection's key in the topic.
    /// </summary>
    /// <param name="name">The message's name, such as <c>typing</c>.</param>
    /// <param name="payload">Any value that can be serialized to JSON.</param>
    public Task SendAsync<TPayload>(HubCallerContext connection, string topic, string name, TPayload payload) =>
        CallAsync(connection, (topic, null), () => Of(connection).SendAsync(topic, name, payload, CallOrigin.Application));

    /// <summary>
    /// Sends the client every later message of the topic, as <c>presence_message(topic, {name, payload, sender, id})</c>. The connection
    /// does not need to have joined.
    /// </summary>
    public Task ListenAsync(HubCallerContext connection, string topic) =>
        CallAsync(connection, (topic, null), () => Of(connection).ListenAsync(topic, Connections.Of(connection), CallOrigin.Application));

    /// <summary>Stops sending the topic's messages to the connection.</summary>
    public Task UnlistenAsync(HubCallerContext connection, string topic) =>
        CallAsync(connection, (topic, null), () => Of(connection).CallAsync(topic, new UnlistenCall()));

    /// <summary>
    /// Enables three events for this client: <c>presence_ended(topic, {subscription, reason, code})</c>, <c>presence_missed(topic)</c> and
    /// <c>presence_closing({reason, code})</c>. Without this call, the server closes the whole connection when it ends one of the client's
    /// subscriptions or drops messages for the client.
    /// </summary>
    public Task EnableNoticesAsync(HubCallerContext connection) =>
        CallAsync(connection, default, () => Task.FromResult(Connections.Of(connection).WantsNotices = true));

    /// <summary>
    /// Joins the topic without sending the client its presence list or counts. Unlike after <c>TrackAsync</c>, the presence belongs to the
    /// client, which can update it, leave and send messages. If the connection has already joined, its list ends and its presence stays.
    /// </summary>
    /// <param name="key">Null for the id of the authenticated user.</param>
    /// <returns>The ref of the presence.</returns>
    public Task<string> JoinWithoutListAsync(HubCallerContext connection, string topic, string? key, Meta? meta = null) =>
        JoinWithoutListAsync<Meta>(connection, topic, key, meta ?? Meta.Empty);

    /// <summary>Joins the topic without sending the client its presence list. The meta is serialized from an object.</summary>
    /// <inheritdoc cref="JoinWithoutListAsync(HubCallerContext, string, string?, Meta?)"/>
    public Task<string> JoinWithoutListAsync<TMeta>(HubCallerContext connection, string topic, [Optional] string? key, TMeta meta) =>
        CallAsync(connection, (topic, key), () =>
            OfAnyProtocol(connection).JoinAsync(topic, key, _tracker.CreateMeta(meta), CallOrigin.Application, FeedKind.None)
        );

    /// <summary>
    /// Opens a view, or replaces its query. The client receives <c>presence_view(id, {reset, set, remove, order, total})</c> with the whole
    /// view and then its changes, and <c>presence_view_closed(id, {code, reason})</c> if it loses access. It must be allowed to list the
    /// topic. A counts view omits the topics that it may not list.
    /// </summary>
    /// <param name="id">The name of the view on this connection: 1 to 64 characters.</param>
    /// <param name="query">The sort field, the group field and the culture default to those of <see cref="PresenceHubOptions"/>.</param>
    public Task WatchViewAsync(HubCallerContext connection, string id, ViewQuery query) =>
        CallAsync(connection, (query?.Topic, null), () => Of(connection).Views.WatchAsync(id, query!, CallOrigin.Application));

    /// <inheritdoc cref="WatchViewAsync(HubCallerContext, string, ViewQuery)" path="/summary"/>
    /// <param name="id">The name of the view on this connection: 1 to 64 characters.</param>
    /// <param name="query">A client's query: <c>{topic, keys}</c>, <c>{topic, offset, limit}</c> or <c>{topics}</c>.
    /// The client has chosen its topics, so <see cref="PresenceHubOptions.AllowTopics"/> or the authorizer must allow them.</param>
    /// <remarks>Rejects a search, prefix, group, anchor or preview. To accept them, pass <c>allowExtendedQueries</c>.</remarks>
    public Task WatchViewAsync(HubCallerContext connection, string id, JsonElement query) =>
        WatchViewAsync(connection, id, query, allowExtendedQueries: false);

    /// <inheritdoc cref="WatchViewAsync(HubCallerContext, string, ViewQuery)" path="/summary"/>
    /// <param name="allowExtendedQueries">
    /// Whether to accept a search, prefix, group, anchor or preview. Your own checks must allow for them: the first four can select any
    /// users of the topic, whatever the offset is, and a preview shows users of each counted topic.
    /// </param>
    public Task WatchViewAsync(HubCallerContext connection, string id, JsonElement query, bool allowExtendedQueries) =>
        CallAsync(connection, (RejectionLog.TextIn(query, "topic"), null), () =>
            Of(connection).Views.WatchAsync(id, ViewQueryJson.Parse(query, allowExtendedQueries))
        );

    /// <summary>Closes a view. Does nothing if the connection has no view with this id.</summary>
    public Task UnwatchViewAsync(HubCallerContext connection, string id) =>
        CallAsync(connection, default, () => Of(connection).Views.UnwatchAsync(id));

    internal ConnectionPresences Of(HubCallerContext connection) => Connections.Of(connection).Presences;

    internal Task WatchListAsync(HubCallerContext connection, string topic, CallOrigin origin) =>
        CallAsync(connection, (topic, null), () =>
            Of(connection).JoinAsync(new(topic, Key: null, Meta.Empty, FeedKind.Members) { Origin = origin })
        );

    internal Task<object> ListAsync(HubCallerContext connection, string topic, CallOrigin origin) =>
        CallAsync(connection, (topic, null), async () => (object)await Of(connection).ListAsync(topic, origin).ConfigureAwait(false));

    internal Task CallAsync(HubCallerContext connection, (string? Topic, string? Key) subject, Func<Task> call) =>
        CallAsync(connection, subject, async () =>
        {
            await call().ConfigureAwait(false);
            return true;
        });

    /// <summary>Runs a call, and throws its rejection as a <see cref="HubException"/>, because SignalR hides other messages.</summary>
    internal async Task<T> CallAsync<T>(HubCallerContext connection, (string? Topic, string? Key) subject, Func<Task<T>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (TrackerStoppedException stopped)
        {
            await CloseForReconnectAsync(connection).ConfigureAwait(false);
            throw Refusal.Of(stopped).ToHubException();
        }
        catch (OperationCanceledException) when (connection.ConnectionAborted.IsCancellationRequested)
        {
            // Not an error of the server, and SignalR would log it as one.
            throw Refusal.ConnectionClosed.ToHubException();
        }
        catch (Exception failure)
        {
            // SignalR logs any other exception, such as the authorizer's, and sends the message of a HubException.
            var refusal = Refusal.Of(failure);
            var recorded = refusal
                ?? (failure is HubException ? new(CodedHubExceptions.CodeOf(failure), failure.Message) : Refusal.Internal);
            _rejections.Refused(connection.ConnectionId, connection.UserIdentifier, recorded, subject.Topic, subject.Key);
            if (refusal is null)
                throw;
            throw refusal.ToHubException();
        }
    }

    private ConnectionPresences OfAnyProtocol(HubCallerContext connection) => Connections.OfAnyProtocol(connection).Presences;

    // After an error the client would stay on this stopped node, unlisted. So the call fails only when the connection has closed.
    private async Task CloseForReconnectAsync(HubCallerContext connection)
    {
        // If the application keeps running, wait first: SignalR's automatic reconnect retries at once, and may come back to this node.
        var lifetime = connection.GetHttpContext()?.RequestServices.GetService<IHostApplicationLifetime>();
        if (lifetime is not { ApplicationStopping.IsCancellationRequested: true })
            await UntilClosedAsync(TimeSpan.FromSeconds(1 + (2 * Random.Shared.NextDouble())));
        HubClient.End(connection.Features, connection.Abort);
        await UntilClosedAsync(Timeout.InfiniteTimeSpan);

        ConfiguredTaskAwaitable UntilClosedAsync(TimeSpan timeout) =>
            Task.Delay(timeout, _tracker.SystemClock, connection.ConnectionAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
