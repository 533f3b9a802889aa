namespace PresenceTracker.Tests.Protocol.Leases;

/// <summary>
/// The effects that the lease core returns for each input. A lease's holder is the node that tracks its presence, and an end is an untrack
/// of the lease. An incarnation identifies one run of a process at an address.
/// </summary>
public sealed class LeaseCoreTests
{
    private const ulong FirstToken = 70;

    private static readonly LeaseOptions Options = new() { OutstandingMax = 2, ServingMax = 2 };
    private static readonly NodeId B = Node("b", 1);
    private static readonly NodeId C = Node("c", 1);
    private static readonly ImmutableArray<LeaseCall> Calls = [Renewal("alice"), new LeaseCall.End(Id("bob"))];
    private static readonly ImmutableArray<TrackResult> Results =
    [
        new(TrackStatus.AlreadyTracked, "r1"),
        new(TrackStatus.NotTracked, null),
    ];

    private readonly LeaseCore _core = new(Options, FirstToken);

    private LeaseStamp Now { get; set; } = new(TimeSpan.FromSeconds(500).Ticks);

    public LeaseCoreTests()
    {
        Feed(new LeaseInput.PeerUp(B));
        Feed(new LeaseInput.PeerUp(C));
    }

    [Fact]
    public void Request_is_sent_once_with_a_timer_and_completed_by_the_answer()
    {
        ImmutableArray<LeaseCall> withDeadline = [Renewal("alice") with { Until = Now + Options.AnswerWait }, Calls[1]];
        Assert.Equal(
            [
                new LeaseEffect.SendMessage(B, new LeaseMessage.LeaseRequest(FirstToken, withDeadline)),
                new LeaseEffect.ScheduleTimer(FirstToken, TimeSpan.FromSeconds(1)),
            ],
            Feed(new LeaseInput.Asked(1, B, Calls)),
            IsSameEffect
        );

        Assert.Equal([new LeaseEffect.RequestCompleted(1, LeaseOutcome.Answered, Results)], Feed(AnswerFrom(B, FirstToken)));
        Assert.Equal(0, _core.OutstandingCount);
    }

    [Fact]
    public void Request_times_out_and_a_late_answer_is_ignored()
    {
        Feed(new LeaseInput.Asked(1, B, [Calls[0], Calls[0]]));

        Assert.Equal(
            [new LeaseEffect.RequestCompleted(1, LeaseOutcome.Unanswered, default)],
            Feed(new LeaseInput.AnswerOverdue(FirstToken))
        );
        Assert.Empty(Feed(AnswerFrom(B, FirstToken)));
    }

    [Fact]
    public void Duplicate_answer_and_stale_timer_are_ignored()
    {
        Feed(new LeaseInput.Asked(1, B, Calls));
        Feed(AnswerFrom(B, FirstToken));
        Feed(new LeaseInput.Asked(2, B, Calls));

        Assert.Empty(Feed(AnswerFrom(B, FirstToken)));
        Assert.Empty(Feed(new LeaseInput.AnswerOverdue(FirstToken)));
        Assert.Equal(1, _core.OutstandingCount);
    }

    [Fact]
    public void Request_to_a_holder_that_is_not_up_is_unanswered()
    {
        Assert.Equal(
            [new LeaseEffect.RequestCompleted(1, LeaseOutcome.Unanswered, default)],
            Feed(new LeaseInput.Asked(1, Node("d", 1), Calls))
        );
    }

    [Fact]
    public void Request_to_a_replaced_process_is_unanswered() =>
        Assert.Equal(
            [new LeaseEffect.RequestCompleted(1, LeaseOutcome.Unanswered, default)],
            Feed(new LeaseInput.Asked(1, B with { Incarnation = new Incarnation(1, 7) }, Calls))
        );

    [Fact]
    public void Request_is_unanswered_at_once_when_its_holder_goes_down()
    {
        Feed(new LeaseInput.Asked(1, B, Calls));
        Feed(new LeaseInput.Asked(2, C, Calls));

        Assert.Equal([new LeaseEffect.RequestCompleted(1, LeaseOutcome.Unanswered, default)], Feed(new LeaseInput.PeerGone(B)));
        Assert.Equal(1, _core.OutstandingCount);
        Assert.Equal([new LeaseEffect.RequestCompleted(3, LeaseOutcome.Unanswered, default)], Feed(new LeaseInput.Asked(3, B, Calls)));
    }

    [Fact]
    public void Holder_that_raised_its_incarnation_is_addressed_by_the_new_one_and_may_answer_with_either()
    {
        var later = Node("b", 2);
        Feed(new LeaseInput.PeerGone(B));
        Feed(new LeaseInput.PeerUp(later));

        Assert.Equal(later, Feed(new LeaseInput.Asked(1, B, Calls)).OfType<LeaseEffect.SendMessage>().Single().To);

        // A node whose clock was set back starts with a lower incarnation than before, and raises it after the handshake.
        Assert.Equal([new LeaseEffect.RequestCompleted(1, LeaseOutcome.Answered, Results)], Feed(AnswerFrom(B, FirstToken)));
    }

    [Fact]
    public void Removal_of_an_earlier_incarnation_does_not_affect_the_current_one()
    {
        var later = Node("b", 2);
        Feed(new LeaseInput.PeerUp(later));

        Feed(new LeaseInput.PeerGone(B));

        Assert.Equal(later, Feed(new LeaseInput.Asked(1, later, Calls)).OfType<LeaseEffect.SendMessage>().Single().To);
    }

    [Fact]
    public void Request_over_the_outstanding_limit_is_not_sent()
    {
        Feed(new LeaseInput.Asked(1, B, Calls));
        Feed(new LeaseInput.Asked(2, C, Calls));

        Assert.Equal([new LeaseEffect.RequestCompleted(3, LeaseOutcome.Refused, default)], Feed(new LeaseInput.Asked(3, B, Calls)));

        Feed(AnswerFrom(C, FirstToken + 1));
        Assert.Contains(Feed(new LeaseInput.Asked(4, B, Calls)), effect => effect is LeaseEffect.SendMessage);
    }

    [Fact]
    public void Duplicate_request_is_served_and_answered_again()
    {
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal([new LeaseEffect.Serve(B, 5, Calls)], Feed(RequestFrom(B, 5)));
            Assert.Equal(
                [new LeaseEffect.SendMessage(B, new LeaseMessage.LeaseAnswer(5, Results, Now))],
                Feed(new LeaseInput.Served(B, 5, Results))
            );
        }
    }

    [Fact]
    public void No_answer_is_sent_if_a_shard_failed_or_the_requester_is_gone()
    {
        Feed(RequestFrom(B, 5));
        Feed(RequestFrom(C, 6));
        Feed(new LeaseInput.PeerGone(C));

        Assert.Empty(Feed(new LeaseInput.Served(B, 5, default)));
        Assert.Empty(Feed(new LeaseInput.Served(C, 6, Results)));
    }

    [Fact]
    public void Messages_from_unknown_nodes_are_counted_and_ignored()
    {
        Feed(new LeaseInput.Asked(1, B, Calls));
        foreach (var unknown in new[] { Node("d", 1), Node("b", 2) })
        {
            var counted = new LeaseEffect.ReportViolation(LeaseViolation.NotAPeer, unknown);
            Assert.Equal([counted], Feed(RequestFrom(unknown, 5)));
            Assert.Equal([counted], Feed(AnswerFrom(unknown, FirstToken)));
        }

        Assert.Equal(1, _core.OutstandingCount);
    }

    [Fact]
    public void Mismatched_answer_is_counted_and_ignored()
    {
        Feed(new LeaseInput.Asked(1, B, Calls));

        Assert.Equal([new LeaseEffect.ReportViolation(LeaseViolation.MalformedAnswer, C)], Feed(AnswerFrom(C, FirstToken)));
        Assert.Equal(
            [new LeaseEffect.ReportViolation(LeaseViolation.MalformedAnswer, B)],
            Feed(new LeaseInput.MessageReceived(B, new LeaseMessage.LeaseAnswer(FirstToken, Results[..1], Now)))
        );
        Assert.Contains(Feed(AnswerFrom(B, FirstToken)), effect =>
            effect is LeaseEffect.RequestCompleted { Outcome: LeaseOutcome.Answered }
        );
    }

    [Fact]
    public void Empty_or_oversized_request_is_counted_and_not_served()
    {
        var many = Enumerable.Repeat(Calls[0], Options.CallsMax + 1).ToImmutableArray();
        foreach (var calls in new[] { [], many })
        {
            Assert.Equal(
                [new LeaseEffect.ReportViolation(LeaseViolation.MalformedRequest, B)],
                Feed(new LeaseInput.MessageReceived(B, new LeaseMessage.LeaseRequest(1, calls)))
            );
        }
    }

    [Fact]
    public void Requests_over_the_serving_limit_are_counted_and_not_served()
    {
        Feed(RequestFrom(B, 1));
        Feed(RequestFrom(C, 2));

        Assert.Equal([new LeaseEffect.ReportViolation(LeaseViolation.TooManyRequests, B)], Feed(RequestFrom(B, 3)));

        Feed(new LeaseInput.Served(C, 2, default));
        Assert.Equal([new LeaseEffect.Serve(B, 4, Calls)], Feed(RequestFrom(B, 4)));
    }

    /// <summary>A holder call, such as a kick, acts on presences with any kind of owner.</summary>
    [Fact]
    public void Holder_calls_are_sent_served_and_completed_like_lease_calls()
    {
        var call = new HolderCall(HolderAction.Remove, [Id("alice"), new PresenceId("room:1", "alice", "connection:1")], "spam");
        Assert.Equal(
            [
                new LeaseEffect.SendMessage(B, new LeaseMessage.HolderRequest(FirstToken, call)),
                new LeaseEffect.ScheduleTimer(FirstToken, Options.AnswerWait),
            ],
            Feed(new LeaseInput.HolderAsked(1, B, call))
        );
        Assert.Equal([new LeaseEffect.RequestCompleted(1, LeaseOutcome.Answered, Results)], Feed(AnswerFrom(B, FirstToken)));

        Feed(new LeaseInput.HolderAsked(2, B, call));
        Assert.Equal(
            [new LeaseEffect.RequestCompleted(2, LeaseOutcome.Unanswered, default)],
            Feed(new LeaseInput.AnswerOverdue(FirstToken + 1))
        );
        Assert.Equal(
            [new LeaseEffect.RequestCompleted(3, LeaseOutcome.Unanswered, default)],
            Feed(new LeaseInput.HolderAsked(3, Node("d", 1), call))
        );

        Assert.Equal(
            [new LeaseEffect.ServeHolder(B, 5, call)],
            Feed(new LeaseInput.MessageReceived(B, new LeaseMessage.HolderRequest(5, call)))
        );
        Assert.Equal(
            [new LeaseEffect.SendMessage(B, new LeaseMessage.LeaseAnswer(5, Results, Now))],
            Feed(new LeaseInput.Served(B, 5, Results))
        );
    }

    [Fact]
    public void Calls_are_split_in_order_into_messages_within_the_limits()
    {
        var options = new LeaseOptions();
        var meta = Meta.TryParse($$"""{"m":"{{new string('m', 4_000)}}"}""", out _);
        LeaseCall[] calls =
        [
            .. Enumerable.Range(0, 3_000).Select(i => Renewal($"small-{i}")),
            .. Enumerable.Range(0, 100).Select(i => Renewal($"large-{i}") with { Meta = meta }),
        ];

        var messages = LeaseCore.Split(calls, options).ToList();

        Assert.Equal(calls, messages.SelectMany(message => message));
        Assert.All(messages, message => Assert.InRange(message.Length, 1, options.CallsMax));
        Assert.All(messages, message => Assert.InRange(message.Sum(call => call.EncodedBytesMax), 1, options.MessageBytesMax));
        Assert.InRange(messages.Count, 9, 12);
        Assert.Empty(LeaseCore.Split([], options));
    }

    private static bool IsSameEffect(LeaseEffect expected, LeaseEffect seen) =>
        (expected, seen) switch
        {
            (
                LeaseEffect.SendMessage
                (var to, LeaseMessage.LeaseRequest one),
                LeaseEffect.SendMessage
                (var other, LeaseMessage.LeaseRequest another)
            ) => to == other && one.Token == another.Token && one.Calls.SequenceEqual(another.Calls),
            _ => expected == seen,
        };

    private static NodeId Node(string name, ulong counter) => new($"{name}:4053", new Incarnation(counter, 1));

    private static PresenceId Id(string key) => new("room:1", key, "lease:http");

    private static LeaseCall.Renewal Renewal(string key) => new(Id(key), TimeSpan.FromSeconds(30), Meta: null);

    private LeaseInput AnswerFrom(NodeId from, ulong token) =>
        new LeaseInput.MessageReceived(from, new LeaseMessage.LeaseAnswer(token, Results, Now));

    private static LeaseInput RequestFrom(NodeId from, ulong token) =>
        new LeaseInput.MessageReceived(from, new LeaseMessage.LeaseRequest(token, Calls));

    private List<LeaseEffect> Feed(LeaseInput input)
    {
        List<LeaseEffect> effects = [];
        _core.Handle(input, Now, effects);
        return effects;
    }
}
