using PresenceTracker.Protocol.Messages;
using PresenceTracker.Protocol.Time;
using PresenceTracker.SignalR.Backplane.Schema;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Backplane;

/// <summary>Adds connections of other nodes to SignalR groups, or removes them. The latest timestamp (stamp) wins. Thread-safe.</summary>
/// <remarks>If no node has the connection, an unreachable one may. The change then stays pending, and is resent when one returns.</remarks>
internal sealed class RemoteGroupChanges(HubNodes nodes)
{
    private const int ConcurrentRetries = 64;

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(30); // The same as in the Redis backplane.

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(250);

    private readonly Lazy<PendingGroupChanges> _pending = new(() => new(nodes.Budget.GroupChangeBytesMax));
    private readonly Lock _gate = new();
    private bool _isRetrying;

    public long PendingBytes => _pending.Value.Bytes;

    private MonotonicTime Now => new(nodes.Time.GetElapsedTime(0).Ticks);

    private bool IsNodeMissing => nodes.Tracker.Nodes.Any(node => node.State != NodeState.Up || node.IsLinkBroken);

    /// <returns>Completes when the connection's node has applied the change, or when no reachable node holds the connection.</returns>
    /// <exception cref="LimitExceededException">The connection may be on an unreachable node, and the change cannot be kept.</exception>
    /// <exception cref="TimeoutException">A node has not replied.</exception>
    public async Task ChangeAsync(string connection, string group, bool isRemoval)
    {
        using var timeout = new CancellationTokenSource(ReplyTimeout, nodes.Time);
        try
        {
            // This call must win over earlier changes despite clock skew. If it loses, LaterStamp is the winner's stamp; retry above it.
            StampedGroupChange change;
            Answer? answer = null;
            do
            {
                lock (_gate)
                    change = _pending.Value.Stamp(connection, group, isRemoval, nodes.Time.GetUtcNow().UtcTicks, answer?.LaterStamp ?? 0);
                answer = await SendAsync(change, timeout.Token).ConfigureAwait(false);
            } while (answer is { LaterStamp: not 0 });

            if (answer is null)
                KeepForRetry(change);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"No server confirmed the group change for connection '{connection}' within {ReplyTimeout.TotalSeconds} s."
            );
        }
    }

    public void NodeLost()
    {
        lock (_gate)
            _pending.Value.NodeLost(Now);
    }

    public void NodeReturned()
    {
        lock (_gate)
            _pending.Value.NodeReturned(Now);
    }

    /// <summary>Runs until nothing is pending. <c>Tick</c> drops all changes once no node has been missing for five minutes.</summary>
    private async Task RetryPendingAsync()
    {
        while (!nodes.Tracker.Lifecycle.Terminated.IsCompleted)
        {
            await Task.Delay(TickInterval, nodes.Time).ConfigureAwait(false);
            IReadOnlyList<StampedGroupChange> due;
            lock (_gate)
            {
                due = _pending.Value.Tick(Now, IsNodeMissing);
                _isRetrying = _pending.Value.Bytes > 0;
                if (!_isRetrying)
                    return;
            }

            await Parallel
                .ForEachAsync(due, new ParallelOptions { MaxDegreeOfParallelism = ConcurrentRetries }, async (change, _) =>
                {
                    // A change that fails stays pending.
                    using var timeout = new CancellationTokenSource(ReplyTimeout, nodes.Time);
                    await ((Task)SendAsync(change, timeout.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                })
                .ConfigureAwait(false);
        }
    }

    /// <summary>Keeps a change if an unreachable node may hold its connection, and throws if there is no room for it.</summary>
    private void KeepForRetry(StampedGroupChange change)
    {
        var isNodeMissing = IsNodeMissing;
        lock (_gate)
        {
            var isAccepted = _pending.Value.NotFound(change, Now, isNodeMissing);
            if (_pending.Value.Bytes > 0 && !_isRetrying)
            {
                _isRetrying = true;
                using (ExecutionContext.SuppressFlow())
                    nodes.Background.StartLoop(nameof(RemoteGroupChanges), RetryPendingAsync);
            }

            if (isAccepted)
                return;
        }

        nodes.Budget.GroupChangeRejected();
        throw new LimitExceededException(
            "group changes for unreachable servers",
            "the queue is full",
            $"at most {nodes.Budget.GroupChangeBytesMax} bytes",
            nameof(PresenceHubOptions.NodeQueueBytesMax)
        )
        {
            IsTemporary = true,
        };
    }

    /// <returns>The reply of the connection's node; null if no reachable node holds the connection.</returns>
    private async Task<Answer?> SendAsync(StampedGroupChange change, CancellationToken timeout)
    {
        var request = new GroupChange
        {
            Connection = change.Connection,
            Group = change.Group,
            IsRemoval = change.IsRemoval,
            Stamp = change.Stamp,
        };
        var answer = await nodes
            .AskAsync(requestId => new() { GroupChange = new(request) { Question = requestId } }, reminder: null, timeout)
            .ConfigureAwait(false);
        if (answer is not null)
        {
            lock (_gate)
                _pending.Value.Confirm(change);
        }

        return answer;
    }
}
