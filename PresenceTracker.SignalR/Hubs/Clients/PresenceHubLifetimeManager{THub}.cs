using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using PresenceTracker.SignalR.Hubs.Calls;

namespace PresenceTracker.SignalR.Hubs.Clients;

/// <summary>
/// Reports connects and disconnects to <see cref="HubConnections"/>, and delegates everything to the application's lifetime manager.
/// Presence events bypass it: each node notifies its own connections, so a backplane would only duplicate them.
/// </summary>
internal sealed class PresenceHubLifetimeManager<THub>(HubLifetimeManager<THub> inner, Lazy<HubConnections> connections)
    : HubLifetimeManager<THub>
    where THub : Hub
{
    public override Task OnConnectedAsync(HubConnectionContext connection)
    {
        connections.Value.Add(connection, typeof(THub));
        return inner.OnConnectedAsync(connection);
    }

    /// <summary>The connection's presences stay listed for a grace period, so a user who rejoins in time never appears offline.</summary>
    public override async Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        try
        {
            await connections.Value.RemoveAsync(connection).ConfigureAwait(false);
        }
        finally
        {
            await inner.OnDisconnectedAsync(connection).ConfigureAwait(false);
        }
    }

    public override Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken) =>
        inner.AddToGroupAsync(connectionId, groupName, cancellationToken);

    public override Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken) =>
        inner.RemoveFromGroupAsync(connectionId, groupName, cancellationToken);

    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken) =>
        inner.SendAllAsync(methodName, args, cancellationToken);

    public override Task SendAllExceptAsync(
        string methodName,
        object?[] args,
        IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken
    ) => inner.SendAllExceptAsync(methodName, args, excludedConnectionIds, cancellationToken);

    public override Task SendConnectionAsync(string connectionId, string methodName, object?[] args, CancellationToken cancellationToken) =>
        inner.SendConnectionAsync(connectionId, methodName, args, cancellationToken);

    public override Task SendConnectionsAsync(
        IReadOnlyList<string> connectionIds,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) => inner.SendConnectionsAsync(connectionIds, methodName, args, cancellationToken);

    public override Task SendGroupAsync(string groupName, string methodName, object?[] args, CancellationToken cancellationToken) =>
        inner.SendGroupAsync(groupName, methodName, args, cancellationToken);

    public override Task SendGroupsAsync(
        IReadOnlyList<string> groupNames,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) => inner.SendGroupsAsync(groupNames, methodName, args, cancellationToken);

    public override Task SendGroupExceptAsync(
        string groupName,
        string methodName,
        object?[] args,
        IReadOnlyList<string> excludedConnectionIds,
        CancellationToken cancellationToken
    ) => inner.SendGroupExceptAsync(groupName, methodName, args, excludedConnectionIds, cancellationToken);

    public override Task SendUserAsync(string userId, string methodName, object?[] args, CancellationToken cancellationToken) =>
        inner.SendUserAsync(userId, methodName, args, cancellationToken);

    public override Task SendUsersAsync(
        IReadOnlyList<string> userIds,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) => inner.SendUsersAsync(userIds, methodName, args, cancellationToken);

    // SignalR lets a connection's next call start once the running one requests a result from the client. ConnectionCalls makes a dummy
    // request to let calls overlap. It is recognized by its argument array, and is never sent.
    public override Task<T> InvokeConnectionAsync<T>(
        string connectionId,
        string methodName,
        object?[] args,
        CancellationToken cancellationToken
    ) =>
        args == ConnectionCalls.FreeSlotRequest
            ? Task.FromResult<T>(default!)
            : inner.InvokeConnectionAsync<T>(connectionId, methodName, args, cancellationToken);

    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result) =>
        inner.SetConnectionResultAsync(connectionId, result);

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type) =>
        inner.TryGetReturnType(invocationId, out type);
}
