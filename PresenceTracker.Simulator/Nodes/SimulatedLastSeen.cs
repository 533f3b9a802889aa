namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that knows when each key was last present.</summary>
internal sealed class SimulatedLastSeen(SimulatedNode node, LastSeenBacklog? backlog) : SimulatedTable(node, Part.LastSeen)
{
    private readonly LastSeenPart _part = new(
        // A short report timeout would make the observers of a leave repair what a rolling restart loses.
        node.Options.IsRollingRestart
            ? new LastSeenOptions()
            : new LastSeenOptions
            {
                // Short enough that a cluster soon becomes idle, and long enough for the slowest failure detection of any run.
                FlushInterval = TimeSpan.FromMilliseconds(100),
                ReportTimeout = TimeSpan.FromSeconds(1),
                SilenceMax = TimeSpan.FromHours(1),
                Pages = PagesOf(node),
            },
        node.StartedAs,
        () => UtcNowOf(node),
        backlog
    );

    // The node's own directory may be a step ahead of the part.
    private readonly NodeDirectory _directory = new(node.StartedAs);
    private Action? _afterHandover;

    /// <summary>Null without a store.</summary>
    public LastSeenBacklog? Backlog { get; } = backlog;

    /// <summary>Whether the node has stopped waiting for the times, and so reports that it is ready.</summary>
    public bool IsLoaded { get; private set; }

    /// <summary>The nodes that are not down, according to the membership changes that this part has received.</summary>
    public IEnumerable<NodeId> Peers => _directory.Nodes.Where(peer => peer.State != MemberState.Down).Select(peer => peer.Record.Node);

    /// <summary>The keys that this node sends to its neighbours.</summary>
    public IEnumerable<string> SharedKeys => _part.Shared.Select(seen => seen.Key);

    /// <inheritdoc cref="LastSeenPart.Find"/>
    public long? Find(string key) => _part.Find(key);

    /// <summary>Records the leaves in a batch, as a shard's view does in production.</summary>
    public void Record(ChangeBatch batch)
    {
        if (Node.Options.HasTables && batch.LeavesForLastSeen() is { } leaves && _part.Record(leaves, batch.TimedOut))
            Tell(Name, new LeavesRecorded());
        foreach (var diff in batch.Diffs)
            _part.RecordOnline(diff);
    }

    public void HandOver(Action then)
    {
        _afterHandover = then;
        if (Node.Options.HasTables)
            Tell(Part.Coordinator, new CoordinatorMessage.HandoverRequested());
        else
            then();
    }

    public override void Execute(object effect)
    {
        if (effect is LastSeenLoaded(var isComplete))
        {
            IsLoaded = true;
            Node.Cluster.Coverage.Add(isComplete ? "last seen loaded" : "last seen not loaded in time");
            if (isComplete)
                Node.Cluster.Check(checker => checker.LastSeenLoaded(Node));
        }
        else if (effect is HandoverEnded)
        {
            _afterHandover!();
        }
        else
        {
            base.Execute(effect);
        }
    }

    protected override void Handle(object message)
    {
        if (message is MembershipEffect effect)
            _directory.Apply(effect);
        if (message is ShardDepartures departures)
            Node.Cluster.Check(checker => checker.HandingOver(Node, departures.Leaves));
        _part.Receive(message, this);
    }
}
