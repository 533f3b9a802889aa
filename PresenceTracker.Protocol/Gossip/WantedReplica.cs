namespace PresenceTracker.Protocol.Gossip;

/// <summary>
/// A replica (the data of one shard of one node) on which this node lags: the peers that hold more of it, and the outstanding pull (request
/// for the missing changes).
/// </summary>
/// <remarks>A context is the sequence number up to which a node has applied all of a replica's operations.</remarks>
internal sealed class WantedReplica(ReplicaId id)
{
    // Enough to try another peer when a source fails. The next digest names more sources.
    private const int SourcesMax = 4;

    private readonly List<PullSource> _sources = [];

    public ReplicaId Id { get; } = id;

    public OutstandingPull? Pull { get; set; }

    /// <summary>The source with the fewest timeouts. Ties go to the highest context, then to the latest offer.</summary>
    public PullSource? Best =>
        _sources.Count == 0 ? null : _sources.OrderByDescending(source => source.Timeouts).ThenBy(source => source.Context).Last();

    public bool Has(NodeId peer) => _sources.Exists(source => source.Peer == peer);

    public PullSource? Get(NodeId peer) => Has(peer) ? _sources.Find(source => source.Peer == peer) : null;

    /// <summary>
    /// Records an offer: a peer's report that it has reached this context. Keeps the peer's timeout count, because its gossip may work
    /// while its shard hangs.
    /// </summary>
    public void Add(NodeId peer, ulong context)
    {
        var source = Get(peer) ?? new PullSource(peer, context);
        Remove(peer);
        if (_sources.Count == SourcesMax)
        {
            _sources.RemoveAt(0);
        }

        _sources.Add(source with { Context = Math.Max(source.Context, context) });
    }

    /// <summary>Records that the peer answered and has reached that context, and resets its timeout count.</summary>
    public void OnResponse(NodeId peer, ulong context)
    {
        Add(peer, context);
        _sources[^1] = _sources[^1] with { Timeouts = 0, SilentFor = TimeSpan.Zero };
    }

    /// <summary>Records a timeout, and drops the peer once its timeouts add up to <see cref="GossipOptions.PullTimeout"/>.</summary>
    public void OnTimeout(NodeId peer, TimeSpan wait)
    {
        var index = _sources.FindIndex(source => source.Peer == peer);
        if (index < 0)
        {
            return;
        }

        var source = _sources[index];
        _sources[index] = source with { Timeouts = source.Timeouts + 1, SilentFor = source.SilentFor + wait };
        if (_sources[index].SilentFor >= GossipOptions.PullTimeout)
        {
            _sources.RemoveAt(index);
        }
    }

    public void Remove(NodeId peer) => _sources.RemoveAll(source => source.Peer == peer);

    public void DropReached(ulong context) => _sources.RemoveAll(source => source.Context <= context);
}
