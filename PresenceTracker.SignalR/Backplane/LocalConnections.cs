using System.Collections.Concurrent;
using Microsoft.AspNetCore.SignalR;
using PresenceTracker.Protocol.Messages;
using PresenceTracker.Protocol.Tables;
using PresenceTracker.SignalR.Backplane.Schema;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>The connections of one hub on this node, their groups and their users. Thread-safe.</summary>
/// <param name="nodes">Notified of the groups that have members on this node.</param>
internal sealed class LocalConnections(HubNodes nodes)
{
    private readonly ConcurrentDictionary<string, Member> _all = new(StringComparer.Ordinal);
    private readonly ConnectionSets _groups = new();
    private readonly ConnectionSets _users = new();

    public void Add(BackplaneClient client)
    {
        _all[client.Connection.ConnectionId] = new Member(client);
        if (client.Connection.UserIdentifier is { Length: > 0 } user)
            _users.Add(user, client);
    }

    public void Remove(HubConnectionContext connection)
    {
        if (!_all.TryRemove(connection.ConnectionId, out var member))
            return;

        member.Client.Close();
        if (connection.UserIdentifier is { Length: > 0 } user)
            _users.Remove(user, member.Client);

        lock (member)
        {
            member.IsDisconnected = true;
            foreach (var group in member.Groups.Groups)
            {
                _groups.Remove(group, member.Client);
                nodes.Leave(group);
            }
        }
    }

    public BackplaneClient? Find(string connectionId) => _all.TryGetValue(connectionId, out var member) ? member.Client : null;

    /// <param name="stamp">The change's last-writer-wins timestamp. It is 0 for a call on this node, which always applies.</param>
    /// <param name="laterStamp">The newer timestamp that caused the change to be rejected; 0 if it was applied.</param>
    /// <returns>Completes when the change is in effect on all nodes; null if the connection is not on this node.</returns>
    public Task? ChangeGroup(string connectionId, string group, bool isRemoval, long stamp, out long laterStamp)
    {
        laterStamp = 0;
        if (!_all.TryGetValue(connectionId, out var member))
            return null;

        lock (member)
        {
            // Nothing would remove the connection from the group again.
            if (member.IsDisconnected)
                return Task.CompletedTask;

            var wasMember = member.Groups.Contains(group);
            if (stamp <= 0)
                member.Groups.Apply(group, isRemoval, nodes.Time.GetUtcNow().UtcTicks);
            else if (!member.Groups.TryApply(group, isRemoval, Math.Min(stamp, UtcTicks.Max)))
                laterStamp = member.Groups.StampOf(group);

            var isMember = member.Groups.Contains(group);
            if (wasMember && !isMember)
            {
                _groups.Remove(group, member.Client);
                nodes.Leave(group);
            }
            else if (isMember && !wasMember)
            {
                _groups.Add(group, member.Client);
                member.Joined = nodes.JoinAsync(group);
            }

            return isRemoval ? Task.CompletedTask : member.Joined;
        }
    }

    /// <summary>
    /// The recipients of a message. A connection in two of the named groups receives it twice, as with SignalR's own manager.
    /// </summary>
    public IEnumerable<BackplaneClient> RecipientsOf(Audience audience, IReadOnlyList<string> names, IReadOnlyList<string> excluded)
    {
        var clients = audience switch
        {
            Audience.Connections => names.Distinct(StringComparer.Ordinal).Select(Find).OfType<BackplaneClient>(),
            Audience.Groups => names.SelectMany(_groups.Of),
            Audience.Users => names.Distinct(StringComparer.Ordinal).SelectMany(_users.Of),
            _ => _all.Select(entry => entry.Value.Client),
        };
        return excluded.Count == 0 ? clients : clients.Where(client => !excluded.Contains(client.Connection.ConnectionId));
    }

    private sealed class Member(BackplaneClient client)
    {
        public BackplaneClient Client { get; } = client;

        public ConnectionGroups Groups { get; } = new();

        public bool IsDisconnected { get; set; }

        /// <summary>Completes when other nodes know of the latest group join. Joins complete in order.</summary>
        public Task Joined { get; set; } = Task.CompletedTask;
    }
}
