namespace PresenceTracker.Messages;

/// <summary>
/// Request and reply over a <see cref="NodeChannel"/>: numbers the requests, and matches replies to the callers that wait for them. The
/// user of the channel encodes the messages and reads the channel. Thread-safe.
/// </summary>
internal sealed class NodeRequests<TReply>(TimeProvider time)
    where TReply : class
{
    // Bounds how long a caller waits before a lost request or reply is noticed.
    private static readonly TimeSpan RemindInterval = TimeSpan.FromSeconds(5);

    private readonly Dictionary<ulong, Request> _open = [];
    private ulong _lastNumber;

    /// <summary>Sends a request to one node.</summary>
    /// <param name="send">Sends the request with the given number.</param>
    /// <returns>The reply; null if there is none within the timeout.</returns>
    public async Task<TReply?> AskAsync(
        NodeId node,
        Func<ulong, CancellationToken, Task> send,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        using var expiry = new CancellationTokenSource(timeout, time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, expiry.Token);
        try
        {
            var nodes = Task.FromResult<ImmutableArray<NodeId>>([node]);
            return await AskAsync(() => nodes, number => send(number, deadline.Token), remind: null, deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Sends a request to several nodes, of which at most one has a result.</summary>
    /// <param name="findNodes">Finds the nodes to wait for.</param>
    /// <param name="send">Sends those nodes the request with the given number.</param>
    /// <param name="remind">Asks a node that has not replied whether it still will; null if the caller does not wait long.</param>
    /// <returns>The first result; null if every node replied without one or was lost.</returns>
    public async Task<TReply?> AskAsync(
        Func<Task<ImmutableArray<NodeId>>> findNodes,
        Func<ulong, Task> send,
        Action<ulong, NodeId>? remind,
        CancellationToken cancellationToken
    )
    {
        ulong number;
        var request = new Request();
        lock (_open)
        {
            number = ++_lastNumber;
            _open.Add(number, request);
        }

        try
        {
            // The request is registered first, so that it does not wait for a node that is lost during this call.
            var nodes = await findNodes().ConfigureAwait(false);
            lock (_open)
                request.Await(nodes);

            if (!request.Result.IsCompleted)
            {
                // Backpressure from one node must not delay the reply of another.
                var sending = send(number);
                if (await Task.WhenAny(sending, request.Result).ConfigureAwait(false) == sending)
                    await sending.ConfigureAwait(false);
                else
                    _ = IgnoreFailureAsync(sending);
            }

            while (remind is not null && !await IsAnsweredSoonAsync(request, cancellationToken).ConfigureAwait(false))
            {
                foreach (var node in PendingNodesOf(request))
                    remind(number, node);
            }

            return await request.Result.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            lock (_open)
                _open.Remove(number);
        }
    }

    /// <param name="result">Null if the node has no result.</param>
    public void Replied(NodeId node, ulong number, TReply? result)
    {
        lock (_open)
            _open.GetValueOrDefault(number)?.RecordReply(node, result);
    }

    /// <summary>Stops waiting for a node that has become unreachable.</summary>
    public void Lost(NodeId node)
    {
        lock (_open)
        {
            foreach (var request in _open.Values)
                request.RecordReply(node, null);
        }
    }

    /// <summary>Ends all open requests, because no more replies will arrive.</summary>
    public void End()
    {
        lock (_open)
        {
            foreach (var request in _open.Values)
                request.End();
        }
    }

    private static async Task IgnoreFailureAsync(Task task) => await task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task<bool> IsAnsweredSoonAsync(Request request, CancellationToken cancellationToken)
    {
        try
        {
            await request.Result.WaitAsync(RemindInterval, time, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private List<NodeId> PendingNodesOf(Request request)
    {
        lock (_open)
            return [.. request.PendingNodes];
    }

    private sealed class Request
    {
        private readonly TaskCompletionSource<TReply?> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly HashSet<NodeId> _repliedOrLost = [];
        private ImmutableArray<NodeId>? _awaited;

        public Task<TReply?> Result => _result.Task;

        /// <summary>The nodes whose reply is outstanding.</summary>
        public IEnumerable<NodeId> PendingNodes => (_awaited ?? []).Where(node => !_repliedOrLost.Contains(node));

        public void Await(ImmutableArray<NodeId> nodes)
        {
            _awaited = nodes;
            EndIfNonePending();
        }

        public void RecordReply(NodeId node, TReply? result)
        {
            if (result is not null)
                _result.TrySetResult(result);

            _repliedOrLost.Add(node);
            EndIfNonePending();
        }

        public void End() => _result.TrySetResult(null);

        private void EndIfNonePending()
        {
            if (_awaited is not null && !PendingNodes.Any())
                End();
        }
    }
}
