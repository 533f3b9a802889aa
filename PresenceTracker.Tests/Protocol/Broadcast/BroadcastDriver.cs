namespace PresenceTracker.Tests.Protocol.Broadcast;

/// <summary>
/// Runs one <see cref="BroadcastCore"/> without a network. Each call returns the core's effects. The message names are those of the
/// Plumtree protocol: IHave announces payloads, Graft requests one, and Prune asks a peer to send only announcements.
/// </summary>
internal sealed class BroadcastDriver(BroadcastOptions? options = null)
{
    public static readonly NodeId Self = Node("self");
    public static readonly BroadcastMessage Prune = new BroadcastMessage.Prune();

    private BroadcastTimer? _expiryTimer;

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

    /// <summary>Asserts that the only effect is an IHave message to the peer, and returns its announcements.</summary>
    public static IEnumerable<Announcement> AnnouncedTo(NodeId peer, List<BroadcastEffect> effects)
    {
        var (to, message) = Assert.IsType<BroadcastEffect.SendMessage>(Assert.Single(effects));
        Assert.Equal(peer, to);
        return Assert.IsType<BroadcastMessage.IHave>(message).Announcements;
    }

    public List<BroadcastEffect> Feed(BroadcastInput input)
    {
        var effects = new List<BroadcastEffect>();
        Core.Handle(input, Now, effects);

        // Hide the payload expiry timer from the result, because only one test needs it.
        _expiryTimer = effects
            .OfType<BroadcastEffect.ScheduleTimer>()
            .Select(schedule => schedule.Timer)
            .OfType<BroadcastTimer.ExpiryDue>()
            .SingleOrDefault()
            ?? _expiryTimer;
        return effects.FindAll(effect => effect is not BroadcastEffect.ScheduleTimer { Timer: BroadcastTimer.ExpiryDue });
    }

    public List<BroadcastEffect> Receive(NodeId from, BroadcastMessage message) => Feed(new BroadcastInput.MessageReceived(from, message));

    public List<BroadcastEffect> Publish(ImmutableArray<byte> payload) => Feed(new BroadcastInput.Publish(payload));

    public List<BroadcastEffect> Fire(BroadcastEffect.ScheduleTimer schedule) => Feed(new BroadcastInput.TimerFired(schedule.Timer));

    public void Connect(params NodeId[] peers) => Assert.All(peers, peer => Assert.Empty(Feed(new BroadcastInput.NeighborUp(peer))));

    public void Disconnect(NodeId peer) => Assert.Empty(Feed(new BroadcastInput.NeighborDown(peer)));

    /// <summary>Fires the timer that drops expired payloads.</summary>
    public void FireExpiry() => Assert.Empty(Feed(new BroadcastInput.TimerFired(_expiryTimer!)));
}

internal static class BroadcastEffects
{
    /// <summary>Asserts that there is exactly one timer, and returns it separately from the other effects.</summary>
    public static List<BroadcastEffect> ExceptTimer(this List<BroadcastEffect> effects, out BroadcastEffect.ScheduleTimer timer)
    {
        timer = Assert.Single(effects.OfType<BroadcastEffect.ScheduleTimer>());
        return effects.FindAll(effect => effect is not BroadcastEffect.ScheduleTimer);
    }
}
