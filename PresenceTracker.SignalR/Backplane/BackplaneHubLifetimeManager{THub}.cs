using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.SignalR.Backplane.Schema;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>
/// Makes a hub on all nodes behave as one. A message goes to this node's recipients, and to the other nodes for theirs. A message to groups
/// goes only to the nodes that have members. <c>_nodes</c> is the link to the other nodes. Its <c>Budget</c> limits the memory of messages
/// queued for local clients: <c>FreeMemoryIfFull</c> disconnects stalled clients, and <c>PaceAsync</c> slows a sender down (backpressure).
/// </summary>
internal sealed class BackplaneHubLifetimeManager<THub> : HubLifetimeManager<THub>, IDisposable
    where THub : Hub
{
    private readonly LocalConnections _connections;
    private readonly HubMessageCodec _codec;
    private readonly HubNodes _nodes;
    private readonly ClientInvocations _invocations;

    public BackplaneHubLifetimeManager(
        IServiceProvider services,
        IHubProtocolResolver protocols,
        IOptions<HubOptions> options,
        IOptions<HubOptions<THub>> hubOptions,
        ILogger<BackplaneHubLifetimeManager<THub>> logger
    )
    {
        _codec = new HubMessageCodec(protocols, hubOptions.Value.SupportedProtocols ?? options.Value.SupportedProtocols);
        _nodes = new HubNodes(typeof(THub), services, Receive, logger);
        _connections = new LocalConnections(_nodes);
        _invocations = new ClientInvocations(_connections, _nodes, _codec);
    }

    public void Dispose() => _nodes.Dispose();

    public override async Task OnConnectedAsync(HubConnectionContext connection)
    {
        await _nodes.OpenAsync().ConfigureAwait(false);
        _connections.Add(new BackplaneClient(connection, _nodes.Budget));
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        _connections.Remove(connection);
        return Task.CompletedTask;
    }

    public override Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken) =>
        ChangeGroupAsync(connectionId, groupName, isRemoval: false);

    public override Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken) =>
        ChangeGroupAsync(connectionId, groupName, isRemoval: true);

    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken) =>
        SendAsync(Audience.All, [], [], methodName, args, cancellationToken);

    public override Task SendAllExceptAsync(
        string methodName,
        object?[] args,
        IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken
    ) => SendAsync(Audience.All, [], excludedConnectionIds, methodName, args, cancellationToken);

    public override Task SendConnectionAsync(string connectionId, string methodName, object?[] args, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        return _connections.Find(connectionId) is { } client
            ? WaitAsync(client.SendAsync(new InvocationMessage(methodName, args)), cancellationToken)
            : SendAsync(Audience.Connections, [connectionId], [], methodName, args, cancellationToken);
    }

    public override Task SendConnectionsAsync(
        IReadOnlyList<string> connectionIds,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) => SendAsync(Audience.Connections, connectionIds, [], methodName, args, cancellationToken);

    public override Task SendGroupAsync(string groupName, string methodName, object?[] args, CancellationToken cancellationToken) =>
        SendGroupExceptAsync(groupName, methodName, args, [], cancellationToken);

    public override Task SendGroupsAsync(
        IReadOnlyList<string> groupNames,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) => SendAsync(Audience.Groups, groupNames, [], methodName, args, cancellationToken);

    public override Task SendGroupExceptAsync(
        string groupName,
        string methodName,
        object?[] args,
        IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(groupName);
        return SendAsync(Audience.Groups, [groupName], excludedConnectionIds, methodName, args, cancellationToken);
    }

    public override Task SendUserAsync(string userId, string methodName, object?[] args, CancellationToken cancellationToken) =>
        SendAsync(Audience.Users, [userId], [], methodName, args, cancellationToken);

    public override Task SendUsersAsync(
        IReadOnlyList<string> userIds,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) => SendAsync(Audience.Users, userIds, [], methodName, args, cancellationToken);

    public override Task<T> InvokeConnectionAsync<T>(
        string connectionId,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) => _invocations.InvokeAsync<T>(connectionId, methodName, args, cancellationToken);

    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        _invocations.SetResult(connectionId, result);
        return Task.CompletedTask;
    }

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type) =>
        _invocations.TryGetResultType(invocationId, out type);

    /// <summary>
    /// A token only ends the wait; the message is still delivered. One that is canceled already causes no exception either, because hubs
    /// often pass the token of a closed connection when they notify the other clients.
    /// </summary>
    private static Task WaitAsync(Task sent, CancellationToken cancellationToken) =>
        cancellationToken.IsCancellationRequested && !sent.IsCompleted ? Task.CompletedTask : sent.WaitAsync(cancellationToken);

    // Like Microsoft's managers, this ignores the caller's token. ChangeGroup returns null if the connection is not on this node.
    private async Task ChangeGroupAsync(string connectionId, string group, bool isRemoval)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(group);
        await (
            _connections.ChangeGroup(connectionId, group, isRemoval, stamp: 0, out _)
            ?? _nodes.GroupChanges.ChangeAsync(connectionId, group, isRemoval)
        ).ConfigureAwait(false);
    }

    private async Task SendAsync(
        Audience audience,
        IReadOnlyList<string> names,
        IReadOnlyList<string> excluded,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    )
    {
        var delivery = new Delivery
        {
            Audience = audience,
            Encoded = { _codec.Encode(new InvocationMessage(methodName, args)) },
            Names = { WithoutNull(names) },
            ExcludedConnections = { WithoutNull(excluded) },
        };

        // Queue it for the other nodes first, so that no client receives a message that is rejected at once.
        var remoteDelivery = _nodes.DeliverAsync(delivery);
        if (remoteDelivery.IsFaulted)
            await remoteDelivery.ConfigureAwait(false);

        var backlogged = DeliverLocally(delivery, out var recipients);

        // The send waits until this node has joined its cluster, and can still be rejected then. A token that is already canceled is
        // ignored, so that it neither skips that wait nor hides the rejection.
        await remoteDelivery.WaitAsync(cancellationToken.IsCancellationRequested ? default : cancellationToken).ConfigureAwait(false);
        if (backlogged is not null)
            await WaitAsync(_nodes.Budget.PaceAsync(backlogged, backlogged.Count == recipients), cancellationToken).ConfigureAwait(false);
    }

    /// <returns>The recipients whose send queues are at least half full; null if there are none.</returns>
    private List<BackplaneClient>? DeliverLocally(Delivery delivery, out int recipients)
    {
        _nodes.Budget.FreeMemoryIfFull();
        var messages = new OutgoingMessage?[delivery.Encoded.Count];
        var lane = delivery.Names.Count > 0 ? delivery.Names[0] : ""; // Messages to one addressee (lane) share a memory quota.
        List<BackplaneClient>? backlogged = null;
        recipients = 0;
        foreach (var client in _connections.RecipientsOf(delivery.Audience, delivery.Names, delivery.ExcludedConnections))
        {
            var index = HubMessageCodec.IndexOf(client.Connection.Protocol, delivery.Encoded);
            client.Send(messages[index] ??= new OutgoingMessage(delivery.Encoded[index], lane));
            if (client.IsBacklogged)
                (backlogged ??= []).Add(client);
            recipients++;
        }

        return backlogged;
    }

    /// <summary>Matches SignalR's own manager: a null among several names is ignored, and the others receive the message.</summary>
    private static IReadOnlyList<string> WithoutNull(IReadOnlyList<string> names) =>
        names.Contains(null!) ? [.. names.Where(name => name is not null)] : names;

    private void Receive(NodeId from, BackplaneMessage payload)
    {
        switch (payload.BodyCase)
        {
            case BackplaneMessage.BodyOneofCase.Delivery:
                DeliverLocally(payload.Delivery, out _);
                break;
            case BackplaneMessage.BodyOneofCase.GroupChange:
                _nodes.Background.Observe(nameof(BackplaneHubLifetimeManager<>), HandleGroupChangeAsync(from, payload.GroupChange));
                break;
            default:
                _invocations.Receive(from, payload);
                break;
        }
    }

    // The reply waits until the other nodes know that this node has members of the group. Later messages are handled in the meantime. The
    // change with the latest timestamp (stamp) wins: laterStamp is 0 if this one was applied, and otherwise the stamp that it lost to.
    private async Task HandleGroupChangeAsync(NodeId from, GroupChange change)
    {
        var changed = _connections.ChangeGroup(change.Connection, change.Group, change.IsRemoval, change.Stamp, out var laterStamp);
        await (changed ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var answer = new Answer
        {
            Question = change.Question,
            IsHere = changed is not null,
            LaterStamp = laterStamp,
        };
        _nodes.Reply(from, answer);
    }
}
