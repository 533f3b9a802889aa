using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Blazor;

// The views of a Blazor page: live queries for selected keys, a range of users, or counts. They share the page's session, so that every
// access check and every kick reaches them.
internal sealed partial class CircuitClient
{
    // Usually one. A connection that is being abandoned can overlap the next.
    private volatile CircuitViewConnection[] _viewConnections = [];

    /// <exception cref="PresenceRefusedException">The page has closed.</exception>
    public async Task<CircuitViewConnection> ConnectViewsAsync(Func<ClientSession, CircuitViewConnection> create)
    {
        await ReadUserAsync().ConfigureAwait(false);
        lock (_gate)
        {
            var connection = create(GetOrStartSession() ?? throw Refusal.ConnectionClosed.ToException());
            _viewConnections = [.. _viewConnections.Where(other => !other.Closed.IsCompleted), connection];
            return connection;
        }
    }

    private IEnumerable<Grant> AllGrants() => _grants.Values.Concat(_viewConnections.SelectMany(connection => connection.Grants()));

    private void CloseViews(Refusal reason) => Array.ForEach(_viewConnections, connection => connection.Close(reason));
}
