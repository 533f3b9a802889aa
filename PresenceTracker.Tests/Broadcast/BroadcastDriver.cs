namespace PresenceTracker.Tests.Broadcast;

/// <summary>One core without a network: an input goes in, and what the core asks for comes out.</summary>
internal sealed class BroadcastDriver(BroadcastOptions? options = null)
{
    public static readonly NodeId Self = Node("self");
    public static readonly BroadcastMessage Prune = new BroadcastMessage.Prune();

    private BroadcastTimer? _forget;

    public BroadcastCore Core { get; } = new(options ?? new BroadcastOptions(), Self);

    public MonotonicTime Now { get; set; }

    public static NodeId Node(string name) => new($"{name}:1", new Incarnation(1, 7));

    public static BroadcastId Id(NodeId origin, ulong sequence = 1) => new(origin, sequence);

    public static BroadcastMessage.Gossip Payload(NodeId origin, ulong sequence = 1, int hops = 1, int bytes = 1) =>
        new(Id(origin, sequence), hops, [.. new byte[bytes]]);

    public static BroadcastMessage IHave(params BroadcastId[] ids) =>
        new BroadcastMessage.IHave([.. ids.Select(id => new Announcement(id, 1))]);

    public static BroadcastMessage Graft(BroadcastId? missing) => new BroadcastMessage.Graft(missing);

    public static BroadcastEffect Sent(NodeId to, BroadcastMessage message) => new BroadcastEffect.SendMessage(to, message);

    public static BroadcastEffect Delivered(NodeId from, BroadcastMessage.Gossip payload) =>
        new BroadcastEffect.Deliver(payload.Id, from, payload.Hops, payload.Payload);

    public static BroadcastEffect Violation(BroadcastViolation violation, NodeId from) =>
        new BroadcastEffect.ReportViolation(violation, from);

    /// <summary>What the only effect, a message to that node, tells it of.</summary>
    public static IEnumerable<Announcement> AnnouncedTo(NodeId peer, List<BroadcastEffect> effects)
    {
        var (to, message) = Assert.IsType<BroadcastEffect.SendMessage>(Assert.Single(effects));
        Assert.Equal(peer, to);
        return Assert.IsType<BroadcastMessage.IHave>(message).Announcements;
    }

    public List<BroadcastEffect> Give(BroadcastInput input)
    {
        var effects = new List<BroadcastEffect>();
        Core.Handle(input, Now, effects);

        // When the payloads that are kept are forgotten is for one test to know.
        _forget = effects
            .OfType<BroadcastEffect.ScheduleTimer>()
            .Select(schedule => schedule.Timer)
            .OfType<BroadcastTimer.ExpiryDue>()
            .SingleOrDefault()
            ?? _forget;
        return effects.FindAll(effect => effect is not BroadcastEffect.ScheduleTimer { Timer: BroadcastTimer.ExpiryDue });
    }

    public List<BroadcastEffect> Receive(NodeId from, BroadcastMessage message) => Give(new BroadcastInput.MessageReceived(from, message));

    public List<BroadcastEffect> Publish(ImmutableArray<byte> payload) => Give(new BroadcastInput.Publish(payload));

    public List<BroadcastEffect> Fire(BroadcastEffect.ScheduleTimer schedule) => Give(new BroadcastInput.TimerFired(schedule.Timer));

    public void Connect(params NodeId[] peers) => Assert.All(peers, peer => Assert.Empty(Give(new BroadcastInput.NeighborUp(peer))));

    public void Disconnect(NodeId peer) => Assert.Empty(Give(new BroadcastInput.NeighborDown(peer)));

    /// <summary>Payloads that were kept for long enough are forgotten.</summary>
    public void Forget() => Assert.Empty(Give(new BroadcastInput.TimerFired(_forget!)));
}

internal static class BroadcastEffects
{
    /// <summary>The others, beside the only timer.</summary>
    public static List<BroadcastEffect> Beside(this List<BroadcastEffect> effects, out BroadcastEffect.ScheduleTimer timer)
    {
        timer = Assert.Single(effects.OfType<BroadcastEffect.ScheduleTimer>());
        return effects.FindAll(effect => effect is not BroadcastEffect.ScheduleTimer);
    }
}
