namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs a part that replicates a table, and carries its messages to and from the other nodes.</summary>
internal abstract class SimulatedTable(SimulatedNode node, Part name) : SimulatedPart(node, name)
{
    /// <summary>How many messages the part has sent to other nodes.</summary>
    public int SentCount { get; private set; }

    /// <summary>Small pages, so that most runs need several for one table.</summary>
    protected static PageLimits PagesOf(SimulatedNode node) => new() { RowsMax = node.Options.Seed % 2 == 0 ? 3 : 1_000 };

    /// <summary>The wall clock of the node's machine, in UTC ticks.</summary>
    public static long UtcNowOf(SimulatedNode node) => UtcTicks.UnixEpoch + node.Cluster.WallClockOf(node.Slot).Ticks;

    public override void Execute(object effect)
    {
        if (effect is SendTableMessage(var to, var message))
        {
            SentCount++;
            Node.Cluster.Network.Send(Node, to.Address, new TableEnvelope(Node, Name, Node.Directory.Self, message));
        }
        else
        {
            base.Execute(effect);
        }
    }

    protected sealed override void Receive(object message) =>
        Handle(message is TableEnvelope envelope ? new TableMessageReceived(envelope.Sender, envelope.Message) : message);

    protected abstract void Handle(object message);

    private sealed record TableEnvelope(SimulatedNode From, Part To, NodeId Sender, TableMessage Message) : Envelope(From, To)
    {
        public override string ToString() =>
            Message switch
            {
                TableMessage.BanPage(var page) => $"BanPage {page.Number} {string.Join(", ", page.Rows)}",
                TableMessage.LastSeenPage(var page) => $"LastSeenPage {page.Number} {string.Join(", ", page.Rows)}",
                TableMessage.RoomPage(var page) => $"RoomPage {page.Number} {string.Join(", ", page.Rows)}",
                _ => $"{To} {Message}",
            };
    }
}
