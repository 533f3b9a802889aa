using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Rooms;

/// <summary>
/// Lets one node at a time decide on a newcomer to a room, with a list that has all members who were admitted before. Without contention,
/// that takes one round trip to the other nodes.
/// </summary>
/// <remarks>
/// This is the algorithm of Ricart and Agrawala, "An Optimal Algorithm for Mutual Exclusion in Computer Networks" (1981), for each room.
/// Deviations: claims are resent, because messages can be lost. A claim does not wait for a silent node, so a partition breaks the
/// exclusion instead of closing the room. And a grant counts only when this node lists the members that its sender had.
/// </remarks>
/// <param name="list">Returns this node's visible presences of a topic.</param>
internal sealed class AdmissionPart(NodeDirectory directory, Func<string, TopicView> list)
{
    public const int WaitingMax = 100_000;

    // Counted in resends instead of time, so that this node's own pause makes no peer look silent.
    private const int ResendsUntilSilent = 3;

    private static readonly TimeSpan ResendAfter = TimeSpan.FromMilliseconds(300);

    // A grant can overtake the change that it refers to, by up to the sender's flush window.
    private static readonly TimeSpan RecheckAfter = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan CatchUpMax = TimeSpan.FromSeconds(1);

    private readonly LookupTable<string, Round> _rounds = new();
    private readonly SortedSet<ulong> _silentProcesses = [];
    private int _waiting;
    private bool _isProbeScheduled;

    // Differs between the processes at one address, so that a grant for an earlier process matches no claim of this one.
    private ulong _clock = directory.Self.Incarnation.ProcessId >> 24;

    // A node that has withdrawn admits nobody.
    private IEnumerable<NodeId> Peers => directory.Staying.Where(node => node.State != MemberState.Down).Select(node => node.Record.Node);

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case RoomClaim claim:
                Enqueue(claim, context);
                break;
            case ClaimReleased(var claim):
                Release(claim, context);
                break;
            case ClaimMessageReceived(var from, var received):
                _silentProcesses.Remove(ProcessOf(from));
                OnMessage(from, received, context);
                break;
            case ResendDue(var room, var stamp):
                if (Pending(room, stamp) is { } overdue)
                    Resend(overdue, context);
                break;
            case RecheckDue(var peer, var room, var stamp):
                if (
                    Pending(room, stamp) is { } behind
                    && behind.Rechecks.Remove(ProcessOf(peer))
                    && !behind.Granted.Contains(ProcessOf(peer))
                )
                    Ask(peer, behind, context);
                break;
            case ProbeDue:
                _isProbeScheduled = false;
                Probe(context);
                break;
            default:
                throw InvariantViolationException.UnknownMessage(this, message);
        }
    }

    private static ulong ProcessOf(NodeId node) => node.Incarnation.ProcessId;

    private static void Ask(NodeId peer, Round round, IPartContext context) =>
        context.Execute(new SendClaimMessage(peer, new ClaimMessage.Claim(round.Room, round.Stamp)));

    private void Enqueue(RoomClaim claim, IPartContext context)
    {
        if (_waiting == WaitingMax)
        {
            claim.OnRejected();
            return;
        }

        _waiting++;
        if (_rounds.TryGet(claim.Room, out var round))
            round.Claims.Add(claim);
        else
            Begin([claim], context);
    }

    private void Begin(List<RoomClaim> claims, IPartContext context)
    {
        var round = new Round(claims[0].Room, ++_clock, claims);
        _rounds[round.Room] = round;
        foreach (var peer in Peers)
            Ask(peer, round, context);
        if (!TryGrant(round))
            context.Schedule(new ResendDue(round.Room, round.Stamp), ResendAfter);
    }

    private void Release(RoomClaim claim, IPartContext context)
    {
        if (!_rounds.TryGet(claim.Room, out var round))
            return;

        var wasFirst = round.Claims[0] == claim;
        if (round.Claims.Remove(claim))
            _waiting--;
        if (!wasFirst)
            return;

        _rounds.Remove(round.Room);
        foreach (var (peer, stamp) in round.Deferred.Values)
            Grant(peer, round.Room, stamp, context);
        if (round.Claims.Count > 0)
            Begin(round.Claims, context);
    }

    private void OnMessage(NodeId from, ClaimMessage message, IPartContext context)
    {
        if (message is ClaimMessage.Claim(var room, var stamp))
        {
            Answer(from, room, stamp, context);
            return;
        }

        if (Pending(message.Room, message.Stamp) is not { } round)
            return;

        round.Unanswered.Remove(ProcessOf(from));
        if (message is not ClaimMessage.ClaimGranted granted)
            return;

        // This node is ahead if a member has left since the grant. So ask again, instead of waiting for that digest.
        var isBehind = granted.Digest != MembersDigest.Of(list(round.Room), from);
        if (isBehind && context.Now - (round.BehindSince.GetOrAddRef(ProcessOf(from)) ??= context.Now) < CatchUpMax)
        {
            if (round.Rechecks.Add(ProcessOf(from)))
                context.Schedule(new RecheckDue(from, round.Room, round.Stamp), RecheckAfter);
            return;
        }

        round.Granted.Add(ProcessOf(from));
        TryGrant(round);
    }

    private void Answer(NodeId from, string room, ulong stamp, IPartContext context)
    {
        _clock = Math.Max(_clock, stamp);
        if (!_rounds.TryGet(room, out var own) || !(own.IsGranted || IsEarlier(own.Stamp, stamp, from)))
        {
            Grant(from, room, stamp, context);
            return;
        }

        // Any other sender gets its grant when it resends the claim.
        if (directory.Knows(from.Address) && stamp > own.Deferred.GetValueOrDefault(from.Address).Stamp)
            own.Deferred[from.Address] = (from, stamp);
        context.Execute(new SendClaimMessage(from, new ClaimMessage.ClaimDeferred(room, stamp)));
    }

    private bool IsEarlier(ulong own, ulong other, NodeId otherNode) =>
        own < other || (own == other && string.CompareOrdinal(directory.Self.Address, otherNode.Address) < 0);

    private void Grant(NodeId to, string room, ulong stamp, IPartContext context)
    {
        var digest = room.Length == 0 ? 0 : MembersDigest.Of(list(room), directory.Self);
        context.Execute(new SendClaimMessage(to, new ClaimMessage.ClaimGranted(room, stamp, digest)));
    }

    private void Resend(Round round, IPartContext context)
    {
        foreach (var peer in Awaited(round).ToList())
        {
            if (++round.Unanswered.GetOrAddRef(ProcessOf(peer)) < ResendsUntilSilent)
                Ask(peer, round, context);
            else
                _silentProcesses.Add(ProcessOf(peer));
        }

        ScheduleProbe(context);
        if (!TryGrant(round))
            context.Schedule(new ResendDue(round.Room, round.Stamp), ResendAfter);
    }

    // Otherwise the first claim after a partition would not wait for the node that has returned.
    private void Probe(IPartContext context)
    {
        var silent = Peers.Where(peer => _silentProcesses.Contains(ProcessOf(peer))).ToList();
        _silentProcesses.IntersectWith(silent.Select(ProcessOf));
        foreach (var peer in silent)
            context.Execute(new SendClaimMessage(peer, new ClaimMessage.Claim("", 0)));
        ScheduleProbe(context);
    }

    private void ScheduleProbe(IPartContext context)
    {
        if (_isProbeScheduled || _silentProcesses.Count == 0)
            return;

        _isProbeScheduled = true;
        context.Schedule(new ProbeDue(), ResendAfter);
    }

    private bool TryGrant(Round round)
    {
        if (Awaited(round).Any())
            return false;

        round.IsGranted = true;
        round.Claims[0].OnGranted();
        return true;
    }

    private IEnumerable<NodeId> Awaited(Round round) =>
        Peers.Where(peer => !round.Granted.Contains(ProcessOf(peer)) && !_silentProcesses.Contains(ProcessOf(peer)));

    private Round? Pending(string room, ulong stamp) =>
        _rounds.TryGet(room, out var round) && round.Stamp == stamp && !round.IsGranted ? round : null;

    /// <summary>This node's request for one room. The collections of peers are keyed by process id.</summary>
    /// <param name="Claims">The claim of this round, followed by those that wait for later rounds.</param>
    private sealed record Round(string Room, ulong Stamp, List<RoomClaim> Claims)
    {
        public bool IsGranted { get; set; }

        public SortedSet<ulong> Granted { get; } = [];

        /// <summary>The resends since each peer's last answer.</summary>
        public LookupTable<ulong, int> Unanswered { get; } = new();

        public LookupTable<ulong, MonotonicTime?> BehindSince { get; } = new();

        /// <summary>The peers with a scheduled recheck. Without this limit, each duplicate grant would start a further series.</summary>
        public SortedSet<ulong> Rechecks { get; } = [];

        /// <summary>The claims of other nodes that wait for this round, by address.</summary>
        public SortedDictionary<string, (NodeId Node, ulong Stamp)> Deferred { get; } = new(StringComparer.Ordinal);
    }

    private sealed record ResendDue(string Room, ulong Stamp);

    private sealed record RecheckDue(NodeId Peer, string Room, ulong Stamp);

    private sealed record ProbeDue;
}
