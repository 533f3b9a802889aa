using PresenceTracker.Actors;
using PresenceTracker.Diagnostics;
using PresenceTracker.Protocol.Leases;

namespace PresenceTracker.Leases;

/// <summary>
/// Asks every node to authorize a user again, or to sign them out. A request for an unreachable node is kept until that node acknowledges
/// it or is removed, so that a block made during a network partition applies after it. Repeating a request is harmless. Thread-safe.
/// </summary>
internal sealed class ReauthorizationRequests(NodeRuntime runtime, LeaseForwarding forwarding)
{
    private const int PendingUsersPerNodeMax = 100_000;

    // Each request makes the other node call the application's authorizer, so a long backlog is spread over time.
    private const int UsersPerRetry = 200;
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    // Each entry has one running retry loop, which removes the entry when it ends.
    private readonly Dictionary<string, HashSet<Request>> _pendingUsersByAddress = [];

    /// <param name="endedSignInId">Null to only authorize the user again.</param>
    public async Task<HoldersResult> SendAsync(string userId, string? endedSignInId = null)
    {
        var request = new Request(userId, endedSignInId);
        var nodesByIsDown = runtime.Directory.Nodes.ToLookup(node => node.State == MemberState.Down, node => node.Record.Node);
        foreach (var node in nodesByIsDown[true])
            KeepForRetry(node.Address, request);

        var nodes = nodesByIsDown[false].Append(runtime.Directory.Self);
        var result = await SendAsync(nodes.Select(request.To)).ConfigureAwait(false);
        foreach (var node in result.Unanswered)
            KeepForRetry(node.Address, request);
        return result with { Unanswered = [.. result.Unanswered, .. nodesByIsDown[true]] };
    }

    // Reuses the call that disconnects presences on other nodes. A placeholder presence has the user as key, and the request as owner.
    private Task<HoldersResult> SendAsync(IEnumerable<Presence> placeholders) =>
        forwarding.SendToHoldersAsync(HolderAction.Disconnect, placeholders, text: "", CancellationToken.None);

    private void KeepForRetry(string address, Request request)
    {
        lock (_pendingUsersByAddress)
        {
            if (!_pendingUsersByAddress.TryGetValue(address, out var users))
            {
                _pendingUsersByAddress[address] = users = [];
                runtime.Background.StartLoop(nameof(ReauthorizationRequests), () => RetryAsync(address));
            }

            if (users.Count < PendingUsersPerNodeMax && users.Add(request) && users.Count == PendingUsersPerNodeMax)
                runtime.Events.Log.ReauthorizationBacklogFull(address, PendingUsersPerNodeMax);
        }
    }

    private async Task RetryAsync(string address)
    {
        while (!runtime.Terminated.IsCompleted)
        {
            await Task.Delay(RetryInterval, runtime.SystemClock).ConfigureAwait(false);
            var (record, state) = runtime.Directory.Nodes.FirstOrDefault(member => member.Record.Node.Address == address);
            if (state == MemberState.Down)
                continue;

            // Null if the node has been removed.
            var node = record?.Node ?? (address == runtime.Directory.Self.Address ? runtime.Directory.Self : null);
            Request[] batch;
            lock (_pendingUsersByAddress)
            {
                var users = _pendingUsersByAddress[address];
                if (node is null || users.Count == 0)
                {
                    _pendingUsersByAddress.Remove(address);
                    return;
                }

                // Removed before sending, so that a newer request for the same user is not lost with this one's acknowledgement.
                batch = [.. users.Take(UsersPerRetry)];
                users.ExceptWith(batch);
            }

            if (!await TrySendAsync(node, batch).ConfigureAwait(false))
                Array.ForEach(batch, request => KeepForRetry(address, request));
        }
    }

    private async Task<bool> TrySendAsync(NodeId node, Request[] batch)
    {
        try
        {
            return await SendAsync(batch.Select(request => request.To(node))).ConfigureAwait(false) is { Unanswered: [] };
        }
        catch (PresenceException)
        {
            // Too many calls are waiting for other nodes, or this node is stopping.
            return false;
        }
    }

    private readonly record struct Request(string UserId, string? EndedSignInId)
    {
        public Presence To(NodeId node) =>
            EndedSignInId is null ? UserConnections.ToReauthorize(node, UserId) : UserConnections.ToSignOut(node, UserId, EndedSignInId);
    }
}
