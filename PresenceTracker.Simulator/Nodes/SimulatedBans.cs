namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that holds the bans, and keeps what it publishes for readers.</summary>
internal sealed class SimulatedBans(SimulatedNode node) : SimulatedTable(node, Part.Bans)
{
    private readonly BansPart _part = new(
        new BanOptions
        {
            KeptFor = BanModerator.Forever,
            Pages = PagesOf(node),
            HasStore = node.Options.Store != StoreKind.None,
        },
        node.StartedAs,
        () => UtcNowOf(node)
    );

    private readonly SortedDictionary<BanKey, BanValue> _published = [];
    private readonly SortedSet<string> _everHeld = new(StringComparer.Ordinal);

    public IEnumerable<KeyValuePair<BanKey, BanValue>> Published => _published;

    public bool IsLoaded { get; private set; }

    public BanValue this[BanKey key] => _published.GetValueOrDefault(key, BanValue.None);

    /// <summary>Whether this node has made or published the decision at any time.</summary>
    public bool HasHeld(BanDecision decision) => _everHeld.Contains(decision.Reason);

    public override void Execute(object effect)
    {
        if (effect is BanPublished(var key, var value))
        {
            Node.Cluster.Trace.Write(Node, $"{key} is {value}");
            _published[key] = value;
            _everHeld.Add(value.Reason);
        }
        else if (effect is BansLoaded)
        {
            IsLoaded = true;
        }
        else
        {
            base.Execute(effect);
        }
    }

    protected override void Handle(object message)
    {
        if (message is BanDecision decision)
        {
            Node.Cluster.BanModerator.Made(decision, this);
            _everHeld.Add(decision.Reason);
        }

        _part.Receive(message, this);
    }
}
