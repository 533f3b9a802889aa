using System.Security.Claims;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker.SignalR.Hubs.Clients;
using PresenceTracker.SignalR.Hubs.UserTracking;

namespace PresenceTracker;

/// <summary>
/// The client that a callback of <see cref="UserTrackingOptions"/> or <see cref="HubRoomOptions{TMeta}"/> runs for. Messages go straight to
/// its connection, never through a backplane. They are dropped once the connection is closed, has left the room or has lost access.
/// </summary>
public sealed class HubRecipient : IClientProxy
{
    private readonly HubClient _client;
    private readonly CallbackSource _source;
    private readonly IServiceProvider _root;
    private readonly Lock _gate = new();
    private AsyncServiceScope? _scope;
    private volatile bool _isInCallback;

    internal HubRecipient(HubClient client, CallbackSource source, IServiceProvider root) =>
        (_client, _source, _root) = (client, source, root);

    /// <summary>The client's SignalR user id; null if it is anonymous.</summary>
    public string? UserId => _client.Caller.UserId;

    /// <summary>The client's current claims.</summary>
    public ClaimsPrincipal? User => _client.Caller.User;

    /// <summary>
    /// The services of the current callback, including scoped ones. The scope is created on first use, and disposed when the callback
    /// completes. For work that outlives the callback, resolve an <see cref="IServiceScopeFactory"/>.
    /// </summary>
    public IServiceProvider Services
    {
        get
        {
            lock (_gate)
                return _isInCallback ? (_scope ??= _root.CreateAsyncScope()).ServiceProvider : _root;
        }
    }

    /// <summary>Calls a method on the client with one argument. Waits if the connection's send buffer is full.</summary>
    public Task SendAsync(string method, object? argument) => SendCoreAsync(method, [argument]);

    /// <summary>Calls a method on the client with any number of arguments. Waits if the connection's send buffer is full.</summary>
    /// <param name="cancellationToken">Stops waiting; the message is still sent.</param>
    public Task SendCoreAsync(string method, object?[] args, CancellationToken cancellationToken = default) =>
        _source.SendAsync(new InvocationMessage(method, args)).WaitAsync(cancellationToken);

    internal async Task RunInScopeAsync<T>(Func<HubRecipient, T, Task> callback, T argument)
    {
        _isInCallback = true;
        try
        {
            await callback(this, argument).ConfigureAwait(false);
        }
        finally
        {
            AsyncServiceScope? scope;
            lock (_gate)
                (scope, _scope, _isInCallback) = (_scope, null, false);
            await (scope?.DisposeAsync() ?? default).ConfigureAwait(false);
        }
    }
}
