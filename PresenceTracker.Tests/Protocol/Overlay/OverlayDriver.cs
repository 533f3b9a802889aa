namespace PresenceTracker.Tests.Protocol.Overlay;

/// <summary>
/// Runs one <see cref="OverlayCore"/> without a network. Each call returns the core's effects, except timers. A node's active view holds
/// its neighbors, and its passive view holds possible replacements, which nodes exchange in periodic shuffles. A contact is the node
/// through which another joins.
/// </summary>
internal sealed class OverlayDriver
{
    public static readonly NodeId Self = Node("self");

    public OverlayDriver(OverlayOptions? options = null)
    {
        Core = new OverlayCore(options ?? new OverlayOptions(), Self, new Prng(1));
        Assert.Equal([new OverlayEffect.ContactWanted()], Feed(new OverlayInput.Started()));
    }

    public OverlayCore Core { get; }

    public MonotonicTime Now { get; set; }

    /// <summary>The timer of the next shuffle.</summary>
    public OverlayTimer? NextShuffle { get; private set; }

    public static NodeId Node(string name, ulong counter = 1) => new($"{name}:1", new Incarnation(counter, 7));

    public static OverlayEffect Sent(NodeId to, OverlayMessage message) => new OverlayEffect.SendMessage(to, message);

    public static OverlayEffect Violation(OverlayViolation violation, NodeId from) => new OverlayEffect.ReportViolation(violation, from);

    public static OverlayMessage Granted(ulong token) => new OverlayMessage.NeighborReply(token, IsGranted: true);

    public static OverlayMessage Rejected(ulong token) => new OverlayMessage.NeighborReply(token, IsGranted: false);

    /// <summary>Asserts that the only effect is a message, and returns it.</summary>
    public static OverlayEffect.SendMessage OnlyMessage(IEnumerable<OverlayEffect> effects) =>
        Assert.IsType<OverlayEffect.SendMessage>(Assert.Single(effects));

    /// <summary>Asserts that the only effect is a neighbor request to that node, and returns it.</summary>
    public static OverlayMessage.NeighborRequest RequestTo(NodeId peer, IEnumerable<OverlayEffect> effects)
    {
        var (to, message) = OnlyMessage(effects);
        Assert.Equal(peer, to);
        return Assert.IsType<OverlayMessage.NeighborRequest>(message);
    }

    public List<OverlayEffect> Feed(OverlayInput input)
    {
        var effects = new List<OverlayEffect>();
        Core.Handle(input, Now, effects);
        var timers = effects.OfType<OverlayEffect.ScheduleTimer>().Select(schedule => schedule.Timer).ToList();
        NextShuffle = timers.OfType<OverlayTimer.ShuffleDue>().SingleOrDefault() ?? NextShuffle;
        Assert.Equal(effects.Select(TimerOfRequest).OfType<OverlayTimer>(), timers.OfType<OverlayTimer.RequestOverdue>());
        return effects.FindAll(effect => effect is not OverlayEffect.ScheduleTimer);
    }

    public List<OverlayEffect> Receive(NodeId from, OverlayMessage message) => Feed(new OverlayInput.MessageReceived(from, message));

    public List<OverlayEffect> FireShuffle() => Feed(new OverlayInput.TimerFired(NextShuffle!));

    /// <summary>Delivers a neighbor request from the peer, and asserts that it is accepted.</summary>
    public void Connect(NodeId peer)
    {
        var effects = Receive(peer, new OverlayMessage.NeighborRequest(1, NeighborPriority.Low));

        // Ignore link checks, which have their own test.
        effects.RemoveAll(effect => effect is OverlayEffect.SendMessage { Message: OverlayMessage.KeepLink });
        Assert.Equal([Sent(peer, Granted(1)), new OverlayEffect.NeighborUp(peer)], effects);
    }

    /// <summary>Connects the neighbors n0, n1 and so on. By default, this fills the active view.</summary>
    public NodeId[] ConnectNeighbors(int count = 5)
    {
        NodeId[] peers = [.. Enumerable.Range(0, count).Select(number => Node($"n{number}"))];
        Array.ForEach(peers, Connect);
        return peers;
    }

    /// <summary>Delivers a shuffle with these nodes from a neighbor, and asserts that the core replies.</summary>
    /// <returns>The remaining effects: neighbor requests to the new nodes, if there are free slots.</returns>
    public List<OverlayEffect> ReceiveShuffle(NodeId neighbor, params NodeId[] nodes)
    {
        var effects = Receive(neighbor, new OverlayMessage.Shuffle(neighbor, Token: 1, HopsLeft: 0, [.. nodes]));
        var (to, answer) = OnlyMessage(effects[..1]);
        Assert.Equal(neighbor, to);
        Assert.IsType<OverlayMessage.ShuffleReply>(answer);
        return effects[1..];
    }

    /// <summary>Makes the core join through the contact, and returns the message that it sends.</summary>
    public OverlayMessage.Join Join(NodeId contact)
    {
        var (to, message) = OnlyMessage(Feed(new OverlayInput.JoinVia(contact)));
        Assert.Equal(contact, to);
        return Assert.IsType<OverlayMessage.Join>(message);
    }

    /// <summary>Returns the timeout timer that must accompany the effect, if the effect sends a request.</summary>
    private static OverlayTimer? TimerOfRequest(OverlayEffect effect) =>
        effect switch
        {
            OverlayEffect.SendMessage(var to, OverlayMessage.Join(var token)) => new OverlayTimer.RequestOverdue(to, token),
            OverlayEffect.SendMessage(var to, OverlayMessage.NeighborRequest(var token, _)) => new OverlayTimer.RequestOverdue(to, token),
            _ => null,
        };
}
