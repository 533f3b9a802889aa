using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using PresenceTracker.Diagnostics;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Subscriptions;

/// <summary>What the events of <see cref="Tracker"/> tell.</summary>
internal sealed class NodeEvents
{
    public event Action<string, string>? ConnectionRemoved;

    public event Action<string, string>? UserRemoved;

    public event Action<string>? ReauthorizationRequested;

    public event Action<Presence>? Refreshed;

    public event Action<string, PresenceBan>? BanChanged;

    /// <summary>The log for handler failures; set before any event is raised.</summary>
    public ILogger Log { get; set; } = NullLogger.Instance;

    /// <summary>Tells of the connections that own these presences, and of the users all of whose connections are meant.</summary>
    public void RemoveConnections(HolderCall call)
    {
        // Users come first. A client whose connection is closed may reconnect at once, and must not be kicked again by its user id.
        foreach (var id in call.Ids.Where(UserConnections.AreMeantBy))
        {
            RemoveUser(id.Key, call.Text);
        }

        foreach (var connection in call.Ids.Select(id => id.Owner).Where(Owner.ConnectionOwner.IsId).Distinct())
        {
            Tell(ConnectionRemoved, nameof(ConnectionRemoved), Owner.ConnectionOwner.Of(connection).ConnectionId, call.Text);
        }

        foreach (var id in call.Ids.Where(UserConnections.RightsAreMeantBy))
        {
            foreach (var handler in Delegate.EnumerateInvocationList(ReauthorizationRequested))
            {
                Tell((string userId, string _) => handler(userId), nameof(ReauthorizationRequested), id.Key, call.Text);
            }
        }
    }

    public void RemoveUser(string userId, string reason) => Tell(UserRemoved, nameof(UserRemoved), userId, reason);

    public void TellBan(string key, PresenceBan ban) => Tell(BanChanged, nameof(BanChanged), key, ban);

    /// <summary>A failing handler does not affect the other handlers, which serve other connections.</summary>
    private void Tell<T>(Action<string, T>? handlers, string name, string id, T detail)
    {
        foreach (var handler in Delegate.EnumerateInvocationList(handlers))
        {
            try
            {
                handler(id, detail);
            }
            catch (Exception fault)
            {
                Log.EventHandlerFailed(fault, name);
            }
        }
    }

    /// <summary>A failing handler does not affect the other handlers.</summary>
    public void TellRefreshes(Turn batch)
    {
        if (Refreshed is not { } told)
        {
            return;
        }

        foreach (var change in batch.Diffs.SelectMany(diff => diff.Events).Where(IsRefresh))
        {
            foreach (var handler in Delegate.EnumerateInvocationList(told))
            {
                try
                {
                    handler(change.Presence);
                }
                catch (Exception fault)
                {
                    Log.EventHandlerFailed(fault, nameof(Refreshed));
                }
            }
        }
    }

    /// <summary>Only a refresh makes an update of nothing.</summary>
    private static bool IsRefresh(PresenceEvent change) =>
        change.Previous is { } previous && previous.Meta.Utf8.Span.SequenceEqual(change.Presence.Meta.Utf8.Span);
}
