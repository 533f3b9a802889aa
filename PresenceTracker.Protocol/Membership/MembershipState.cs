using PresenceTracker.Protocol.Membership.FailureDetection;
using PresenceTracker.Protocol.Membership.Join;

namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// The state that the parts of one <see cref="MembershipCore"/> share: the known nodes, and the updates that are waiting to be sent.
/// </summary>
internal sealed class MembershipState
{
    public MembershipState(MembershipOptions options, NodeId self, Prng prng)
    {
        Options = options;
        Self = new LocalIncarnation(self, options.HandsLeasesOver);
        Prng = prng;
        Updates = new UpdateQueue(options);
        Members = new MemberTable(options, Updates, prng);
        Health = new LocalHealth(options.Swim.LocalHealthMax);
        Admission = new Admission(options);
        Addresses = new AddressBook(options, Self, Members);
    }

    public MembershipOptions Options { get; }

    public LocalIncarnation Self { get; }

    public MemberTable Members { get; }

    public UpdateQueue Updates { get; }

    public LocalHealth Health { get; }

    public LinkOutage Outage { get; } = new();

    public ReadDelay ReadDelay { get; } = new();

    public Admission Admission { get; }

    public AddressBook Addresses { get; }

    public TokenSource Tokens { get; } = new();

    public Prng Prng { get; }

    /// <summary>
    /// In a large cluster, the addresses of the overlay neighbors that this node probes and gossips to. Null if every node talks to all
    /// others.
    /// </summary>
    public ImmutableArray<string>? Neighbors { get; set; }

    /// <summary>
    /// One hash of the whole replicated state. Probes carry it while nothing changes, so two nodes that probe each other learn at no extra
    /// cost that their states differ. Null while the state is changing, because the gossip then compares the hash often enough itself.
    /// </summary>
    public ulong? Root { get; set; }

    /// <summary>Whether this node gossips to that member: any member in a full mesh, or a neighbor in the overlay.</summary>
    public bool GossipsTo(string address) => Neighbors?.Contains(address) != false;
}

/// <summary>The handling of one input: its time and its effects.</summary>
internal readonly record struct MembershipStep(MonotonicTime Now, List<MembershipEffect> Effects)
{
    public void Emit(MembershipEffect effect) => Effects.Add(effect);

    public void Send(string address, MembershipMessage message) => Emit(new MembershipEffect.SendMessage(address, message));

    public void Schedule(MembershipTimer timer, TimeSpan after) => Emit(new MembershipEffect.ScheduleTimer(timer, after));

    public void Report(MembershipViolationKind kind, string? address, string detail) =>
        Emit(new MembershipEffect.ReportViolation(new MembershipViolation(kind, address, detail)));
}
