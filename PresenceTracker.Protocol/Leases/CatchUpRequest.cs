using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Leases;

/// <summary>
/// One caller's catch-up with its peers. <see cref="LeasesPart"/> sends it to the shards, and reports each peer to the caller as soon as
/// all of them are done with that peer. A slow peer thus delays nothing that concerns the others.
/// </summary>
internal sealed class CatchUpRequest(UnresponsivePeers unresponsive, List<NodeId> peers, IEnumerable<string> topics)
{
    private readonly SortedDictionary<NodeId, (int PendingShards, bool IsBehind)> _pending = [];
    private readonly List<(NodeId Peer, bool IsBehind)> _done = [];
    private Wait? _wait;
    private bool _hasBegun;

    public UnresponsivePeers Unresponsive => unresponsive;

    public List<NodeId> Peers => peers;

    /// <summary>How long a shard waits for a peer's answer.</summary>
    public TimeSpan AnswerWait { get; private set; }

    /// <summary>Returns a step for each group of peers that is done. Each must be executed before the next is taken.</summary>
    public static IEnumerable<WriteStep.CatchUp> Steps(UnresponsivePeers unresponsive, IEnumerable<string> topics)
    {
        var request = new CatchUpRequest(unresponsive, [.. unresponsive.Others], topics);
        for (var pending = request.Peers.Count; pending > 0; )
        {
            var step = new WriteStep.CatchUp(request);
            yield return step;

            // A step has no result if the node has stopped.
            pending = step.Reached.Count + step.Behind.Count is > 0 and var done ? pending - done : 0;
        }
    }

    /// <param name="shardCount">0 if the shards have not started.</param>
    public void Await(Wait wait, int shardCount, TimeSpan answerWait, IPartContext context)
    {
        _wait = wait;
        if (!_hasBegun)
        {
            var shards = shardCount == 0 ? [] : topics.Select(topic => StableHash.ShardOf(topic, shardCount)).Distinct().ToList();
            (_hasBegun, AnswerWait) = (true, answerWait);
            peers.ForEach(peer => _pending[peer] = (shards.Count, false));
            shards.ForEach(shard => context.Tell(Part.Shard0 + shard, this));
            if (shards.Count == 0)
                _done.AddRange(peers.Select(peer => (peer, false)));
        }

        Report();
    }

    /// <summary>Called by a shard, once for each peer.</summary>
    /// <param name="isBehind">Whether the shard has not caught up with the peer in time.</param>
    public void Complete(NodeId peer, bool isBehind, IPartContext context) =>
        context.Tell(Part.Leases, new ShardCompleted(this, peer, isBehind));

    public void OnShardCompleted(NodeId peer, bool isBehind)
    {
        var (pendingShards, wasBehind) = _pending[peer];
        _pending[peer] = (pendingShards - 1, wasBehind || isBehind);
        if (pendingShards == 1)
            _done.Add((peer, wasBehind || isBehind));
        Report();
    }

    private void Report()
    {
        if (_done.Count == 0 || _wait is not var (step, completed))
            return;

        _done.ForEach(done => (done.IsBehind ? step.Behind : step.Reached).Add(done.Peer));
        _done.Clear();
        _wait = null;
        completed();
    }

    /// <summary>Asks <see cref="LeasesPart"/> to execute a step.</summary>
    /// <param name="Completed">Called once, when the step has its result.</param>
    internal sealed record Wait(WriteStep.CatchUp Step, Action Completed);

    internal sealed record ShardCompleted(CatchUpRequest Request, NodeId Peer, bool IsBehind);
}
