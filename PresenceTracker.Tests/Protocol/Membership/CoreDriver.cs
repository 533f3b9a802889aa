namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Runs one <see cref="MembershipCore"/> on virtual time, and simulates the messages of its peers. A hello and its welcome form the
/// handshake. A node id has an incarnation counter, which is higher for a later process at the same address. A node refutes a suspicion
/// that it has failed by announcing a higher refutation number. The accuser is the node that raised the suspicion.
/// </summary>
internal sealed class CoreDriver : TimedCore<MembershipInput, MembershipEffect>
{
    public const string OwnAddress = "a:1";
    public static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public static readonly NodeId B = Node("b:1", counter: 5);
    public static readonly NodeId C = Node("c:1", counter: 6);
    public static readonly NodeId D = Node("d:1", counter: 7);
    public static readonly NodeId E = Node("e:1", counter: 8);
    public static readonly NodeId F = Node("f:1", counter: 9);

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(50);

    private readonly SortedDictionary<string, (NodeId Node, ulong Refutation)> _answering = new(StringComparer.Ordinal);

    public CoreDriver(MembershipOptions? options = null, NodeId? self = null)
    {
        Core = new MembershipCore(options ?? Options(), self ?? Node(OwnAddress, counter: 100), new Prng(1));
        Pause(TimeSpan.FromHours(5));
    }

    public MembershipCore Core { get; }

    /// <summary>The default options, with a contact interval of one second to make attempts easy to count.</summary>
    public static MembershipOptions Options(params string[] seeds) =>
        new()
        {
            ClusterName = "test",
            ShardCount = 8,
            Seeds = [.. seeds],
            ContactInterval = TimeSpan.FromSeconds(1),
        };

    /// <summary>Creates a node id. By default, the process id is derived from the address and the counter.</summary>
    public static NodeId Node(string address, ulong counter, ulong? processId = null) =>
        new(address, new Incarnation(counter, processId ?? StableHash.Of(StableHash.Of(address), counter)));

    public static NodeRecord Record(NodeId node, ulong refutation = 1, params ShardEpoch[] epochs) => new(node, refutation, [.. epochs]);

    public static MembershipMessage.Hello Hello(NodeId node, ulong refutation = 1, string target = OwnAddress) =>
        new(Record(node, refutation), target, ProtocolVersions.Own, "test", 8);

    public static MembershipMessage.Welcome Welcome(NodeId host, ulong knownCounter = 0, params NodeId[] members) =>
        new(Record(host), host.Address, [.. members], knownCounter);

    public static MembershipMessage.Announcement Announcement(NodeId node, ulong refutation = 1, params ShardEpoch[] epochs) =>
        new(Record(node, refutation, epochs), []);

    /// <summary>Builds an announcement with one update about a third node. The accuser of a suspicion defaults to the sender.</summary>
    public static MembershipMessage.Announcement UpdateFrom(
        NodeId sender,
        UpdateKind kind,
        NodeId subject,
        ulong refutation = 1,
        string? accuser = null
    ) => new(Record(sender), [new MemberUpdate(subject, refutation, kind, kind == UpdateKind.Suspect ? accuser ?? sender.Address : null)]);

    public static MembershipEffect Sent(string to, MembershipMessage message) => new MembershipEffect.SendMessage(to, message);

    public static MembershipEffect Up(NodeId node, ulong refutation = 1) => new MembershipEffect.NodeUp(Record(node, refutation));

    public static CoreDriver Started(params string[] seeds) => Started(Options(seeds));

    /// <summary>Creates and starts a core, and discards the effects of the start.</summary>
    public static CoreDriver Started(MembershipOptions options)
    {
        var driver = new CoreDriver(options);
        driver.Feed(new MembershipInput.Started());
        return driver;
    }

    /// <summary>A started core without seeds that has these members.</summary>
    public static CoreDriver WithMembers(params NodeId[] members)
    {
        var driver = Started();
        driver.Join(members);
        return driver;
    }

    /// <summary>Like <see cref="WithMembers"/>, with an empty queue of membership updates.</summary>
    public static CoreDriver WithMembersAndNoPendingUpdates(params NodeId[] members)
    {
        var driver = WithMembers(members);
        driver.DrainUpdates(members[0]);
        return driver;
    }

    /// <summary>Completes the handshake with each of these nodes.</summary>
    public void Join(params NodeId[] members)
    {
        foreach (var member in members)
        {
            Receive(Hello(member));
            Receive(Welcome(member));
        }
    }

    /// <summary>Pings the core from that member until its queue of membership updates is empty.</summary>
    public void DrainUpdates(NodeId member)
    {
        while (!Ping(member).Updates.IsEmpty)
        {
            // Each ack carries some of the queued updates.
        }
    }

    /// <summary>Pings the core from that member, and returns the ack.</summary>
    public MembershipMessage.Ack Ping(NodeId member, ulong token = 1, ulong? root = null)
    {
        var (to, answer) = Receive(new MembershipMessage.Ping(token, Record(member), [], root)).OnlySent<MembershipMessage.Ack>();
        Assert.Equal((member.Address, token), (to, answer.Token));
        return answer;
    }

    /// <returns>The effects, without timers and without the messages that simulated peers have answered.</returns>
    public override List<MembershipEffect> Feed(MembershipInput input)
    {
        var effects = base.Feed(input);
        effects.RemoveAll(effect => effect is MembershipEffect.ScheduleTimer);
        var answers = new List<MembershipMessage>();
        effects.RemoveAll(effect => TryAnswer(effect, answers));
        answers.ForEach(answer => effects.AddRange(Receive(answer)));
        return effects;
    }

    public List<MembershipEffect> Receive(MembershipMessage message, string from = "b:1") =>
        Feed(new MembershipInput.MessageReceived(from, message));

    /// <summary>Advances time while these nodes respond immediately and refute any suspicion of themselves.</summary>
    public List<MembershipEffect> AdvanceRefuting(TimeSpan span, params NodeId[] nodes)
    {
        foreach (var node in nodes)
        {
            _answering[node.Address] = (node, 1);
        }

        var effects = Advance(span);
        _answering.Clear();
        return effects;
    }

    /// <summary>Advances time while these nodes ack each ping within 50 ms, but refute no suspicion.</summary>
    public List<MembershipEffect> AdvanceAcking(TimeSpan span, params NodeId[] nodes)
    {
        var effects = new List<MembershipEffect>();
        for (var end = Now + span; Now < end; )
        {
            var left = end - Now;
            var step = Advance(left < Step ? left : Step);
            effects.AddRange(step);
            foreach (var (to, ping) in step.Sent<MembershipMessage.Ping>())
            {
                effects.AddRange(Receive(new MembershipMessage.Ack(ping.Token, Record(nodes.Single(node => node.Address == to)), [])));
            }
        }

        return effects;
    }

    /// <summary>Another node reports the member as down, and the member does not refute that in time.</summary>
    /// <returns>The effects other than messages, up to the point where the member is down.</returns>
    public List<MembershipEffect> MarkDown(NodeId reporter, NodeId member, ulong refutation = 1)
    {
        var effects = Receive(UpdateFrom(reporter, UpdateKind.Down, member, refutation));
        for (var end = Now + (10 * Second); StateOf(member.Address) != MemberState.Down && Now < end; )
        {
            effects.AddRange(AdvanceAcking(Step, [.. Core.Members.Select(view => view.Node)]));
        }

        Assert.Equal(MemberState.Down, StateOf(member.Address));
        return [.. effects.ExceptMessages()];
    }

    public MemberState? StateOf(string address) => Core.Members.SingleOrDefault(view => view.Node.Address == address)?.State;

    protected override void Handle(MembershipInput input, List<MembershipEffect> effects) => Core.Handle(input, Now, effects);

    protected override (MembershipInput Fired, TimeSpan After)? TimerOf(MembershipEffect effect) =>
        effect is MembershipEffect.ScheduleTimer(var timer, var after) ? (new MembershipInput.TimerFired(timer), after) : null;

    private bool TryAnswer(MembershipEffect effect, List<MembershipMessage> answers)
    {
        if (effect is not MembershipEffect.SendMessage(var address, var message) || !_answering.TryGetValue(address, out var answering))
            return false;

        var updates = message switch
        {
            MembershipMessage.Ping ping => ping.Updates,
            MembershipMessage.Announcement announced => announced.Updates,
            _ => [],
        };
        var (node, refutation) = answering;
        foreach (
            var suspicion in updates.Where(update =>
                update.Node == node && update.Kind != UpdateKind.Alive && update.Refutation >= refutation
            )
        )
        {
            refutation = suspicion.Refutation + 1;
        }

        _answering[address] = (node, refutation);
        MembershipMessage? answer = message switch
        {
            MembershipMessage.Ping ping => new MembershipMessage.Ack(ping.Token, Record(node, refutation), []),
            MembershipMessage.PingRequest request => new MembershipMessage.Nack(request.Token, Record(node, refutation), []),
            MembershipMessage.Announcement => new MembershipMessage.Announcement(Record(node, refutation), []),
            _ => null,
        };
        if (answer is not null)
            answers.Add(answer);
        return answer is not null;
    }
}

/// <summary>Queries and assertions on the effects of a membership core.</summary>
internal static class MembershipEffects
{
    /// <summary>The messages of that type, each with its receiver.</summary>
    public static (string To, T Message)[] Sent<T>(this IEnumerable<MembershipEffect> effects)
        where T : MembershipMessage =>
        [
            .. effects
                .OfType<MembershipEffect.SendMessage>()
                .Where(send => send.Message is T)
                .Select(send => (send.Address, (T)send.Message)),
        ];

    /// <summary>Returns the recipients of the messages of that type, in order.</summary>
    public static string[] ReceiversOf<T>(this IEnumerable<MembershipEffect> effects)
        where T : MembershipMessage => [.. effects.Sent<T>().Select(sent => sent.To)];

    /// <summary>Asserts that the only effect is a message of that type, and returns it.</summary>
    public static (string To, T Message) OnlySent<T>(this IReadOnlyList<MembershipEffect> effects)
        where T : MembershipMessage
    {
        Assert.Single(effects);
        return Assert.Single(effects.Sent<T>());
    }

    /// <summary>Asserts that the only effect is a violation report, and returns its kind.</summary>
    public static MembershipViolationKind OnlyViolation(this IReadOnlyList<MembershipEffect> effects) =>
        Assert.IsType<MembershipEffect.ReportViolation>(Assert.Single(effects)).Violation.Kind;

    /// <summary>Returns all effects except messages.</summary>
    public static IEnumerable<MembershipEffect> ExceptMessages(this IEnumerable<MembershipEffect> effects) =>
        effects.Where(effect => effect is not MembershipEffect.SendMessage);

    /// <summary>Returns why the node has stopped, or null if it is still running.</summary>
    public static StopCause? CauseOfStop(this IEnumerable<MembershipEffect> effects) =>
        effects.OfType<MembershipEffect.StopNode>().SingleOrDefault()?.Cause;
}
