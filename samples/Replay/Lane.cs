using System.Threading.Channels;

namespace Replay;

/// <summary>
/// Sends the changes of a subset of the users to one node, in order. Several lanes write concurrently. If its node is lost, the lane fails
/// over to the next node and tracks its present users there.
/// </summary>
internal sealed class Lane(int initialNode, IReadOnlyList<Node> nodes)
{
    private const int BatchMax = 256;

    private readonly Channel<Change> _changes = Channel.CreateBounded<Change>(BatchMax);
    private readonly HashSet<RoomUser> _present = [];
    private int _node = initialNode;

    /// <summary>Queues a change. Waits while the queue is full.</summary>
    public async ValueTask AddAsync(Change change)
    {
        try
        {
            await _changes.Writer.WriteAsync(change);
        }
        catch (ChannelClosedException closed) when (closed.InnerException is ReplayException error)
        {
            throw new ReplayException(error.Message);
        }
    }

    // A lane that has failed is complete already, and RunAsync reports why.
    public void Complete() => _changes.Writer.TryComplete();

    /// <summary>Writes until <see cref="Complete"/> has been called and the queue is empty.</summary>
    public async Task RunAsync()
    {
        try
        {
            List<Change> batch = [];
            while (await _changes.Reader.WaitToReadAsync())
            {
                while (batch.Count < BatchMax && _changes.Reader.TryRead(out var change))
                {
                    batch.Add(change);
                }

                await WriteAsync(batch);
                batch.Clear();
            }
        }
        catch (Exception error)
        {
            // Fail the producer too, so that it does not wait forever.
            _changes.Writer.TryComplete(error);
            throw;
        }
    }

    /// <summary>
    /// Writes to a live node. Writes are idempotent, so those sent to a lost node are repeated.
    /// </summary>
    public async Task WriteAsync(IReadOnlyCollection<Change> batch)
    {
        while (true)
        {
            try
            {
                if (nodes[_node].IsLost)
                {
                    await FailOverAsync();
                }

                await WriteAsync(nodes[_node], batch);
                break;
            }
            catch (NodeLostException)
            {
                // The next iteration fails over to another node.
            }
        }

        foreach (var change in batch)
        {
            _ = change.IsJoin ? _present.Add(change.Member) : _present.Remove(change.Member);
        }
    }

    // Joins are batched. The batch is sent early if one of its users leaves, to keep the join before the leave.
    private static async Task WriteAsync(Node node, IReadOnlyCollection<Change> batch)
    {
        HashSet<RoomUser> joins = [];
        foreach (var (_, member, isJoin) in batch)
        {
            if (isJoin)
            {
                joins.Add(member);
                continue;
            }

            if (joins.Contains(member))
            {
                await node.TrackAsync(joins);
                joins.Clear();
            }

            await node.UntrackAsync(member);
        }

        if (joins.Count > 0)
        {
            await node.TrackAsync(joins);
        }
    }

    private async Task FailOverAsync()
    {
        if (nodes.All(node => node.IsLost))
        {
            throw new ReplayException("No node is responding.");
        }

        while (nodes[_node].IsLost)
        {
            _node = (_node + 1) % nodes.Count;
        }

        if (_present.Count > 0)
        {
            await nodes[_node].TrackAsync(_present);
        }
    }
}
