namespace PresenceTracker.Simulator.Measurements;

/// <summary>
/// A node of a <see cref="GossipMesh"/>. It has only the parts that spread changes, and they exchange messages without delay.
/// </summary>
internal sealed class GossipMeshNode : VirtualPart
{
    private static readonly Meta Meta = Meta.TryParse("""{"name":"somebody","status":"online"}""", out _)!;

    private readonly GossipMesh _mesh;
    private readonly HeartbeatPart _heartbeat;
    private readonly ShardPart _shard;
    private ulong _lastWrite;
    private Part _handling;

    public GossipMeshNode(GossipMesh mesh, NodeId id, Prng prng)
        : base(mesh.Events)
    {
        _mesh = mesh;
        Id = id;
        _heartbeat = new HeartbeatPart(mesh.Gossip, id, prng);
        _shard = new ShardPart(new ShardIdentity(id, shard: 0), new ReplicationOptions(), () => PublishedState.Empty);
    }

    public NodeId Id { get; }

    /// <summary>
    /// Starts the node with no seeds to wait for, so it is synced at once, like a node in a cluster that has run for a while.
    /// </summary>
    public void Start()
    {
        Handle(new GossipInput.SeedsPending(0));
        Handle(new GossipInput.Started());
        _handling = Part.Shard0;
        _shard.Start(this);
    }

    public void AddPeer(NodeId peer, bool isWriter)
    {
        Handle(new GossipInput.PeerUp(peer));
        if (isWriter)
        {
            Tell(Part.Shard0, new MembershipEffect.NodeUp(new NodeRecord(peer, 0, [])));
        }
    }

    /// <summary>Exchanges digests with these neighbours from now on.</summary>
    public void Link(ImmutableArray<NodeId> neighbors) => Handle(new GossipInput.NeighborsChanged(neighbors));

    public void Receive(NodeId from, GossipMessage message) => Handle(new GossipInput.MessageReceived(from, message));

    /// <summary>Tracks a new presence, as a caller would.</summary>
    public void Track()
    {
        var number = ++_lastWrite;
        Tell(
            Part.Shard0,
            new ShardRequest([
                new WriteOperation.Track(
                    new PresenceId("room:1", $"user{number}", $"connection:{number}"),
                    $"{number}",
                    Meta,
                    TimeSpan.Zero,
                    OrUpdate: false
                ),
            ])
        );
    }

    // The other parts do not affect this measurement.
    public override void Tell(Part part, object message)
    {
        if (part is Part.Shard0 or Part.Heartbeat)
            Deliver((part, message));
    }

    public override void Schedule(object message, TimeSpan after)
    {
        var part = _handling;
        _mesh.Events.After(after, () => Tell(part, message));
    }

    public override void Execute(object effect)
    {
        switch (effect)
        {
            case GossipEffect.SendMessage(var to, var message):
                _mesh.Send(this, to, message);
                break;
            case ReplicationEffect.PublishProgress(var replica, _):
                _mesh.ContextShown(replica);
                break;
        }
    }

    protected override void Receive(object message)
    {
        (_handling, message) = ((Part, object))message;
        if (_handling == Part.Heartbeat)
            _heartbeat.Receive(message, this);
        else
            _shard.Receive(message, this);
    }

    private void Handle(GossipInput input) => Tell(Part.Heartbeat, input);
}
