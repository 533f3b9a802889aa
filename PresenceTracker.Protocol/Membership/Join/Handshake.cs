using System.Globalization;
using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Protocol.Membership.Join;

/// <summary>
/// Exchanges the first messages between two nodes. They show that the settings agree, and which incarnation of each node is the latest.
/// </summary>
/// <remarks>
/// A node sends a hello, and the response is a welcome. Either admits its sender as a member, unless its <see cref="Precedence"/> shows
/// that it was removed, that a later process has its address (<c>EarlierIncarnation</c>), or that it has raised its counter since it sent
/// the message (<c>Outdated</c>). An incarnation is one run of a process, ordered by its start counter. Both messages prove that the sender
/// has the cluster's shared token, if there is one. Seeds are the addresses that a starting node contacts first.
/// </remarks>
internal sealed class Handshake(MembershipState state, PeerContacts contacts, Refuter refuter, UpdateReceiver receiver)
{
    // This is below the message limit of 64 KB, with room for the rest of the welcome.
    private const int WelcomeBytesMax = 56 * 1024;

    // An upper bound for the counter, process id, tags and lengths of one node.
    private const int NodeOverheadBytesMax = 32;

    // Long enough for the members that a seed has listed to answer.
    private static readonly TimeSpan JoinTime = TimeSpan.FromSeconds(5);

    private MonotonicTime? _wasJoinerAt;

    // Still joining: it awaits its seeds and has never admitted a peer, so nothing shows that its settings match the cluster's.
    private bool IsJoiner => !state.Members.HasHadMembers && contacts.AwaitsAnswer;

    /// <summary>Returns whether the settings match. If not, reports that, and rejects the sender unless <see cref="YieldsTo"/>.</summary>
    public bool CheckSettings(MembershipMessage.Hello hello, MembershipStep step)
    {
        if (FindMismatch(hello) is not { } mismatch)
            return true;

        var (kind, setting, expected, received) = mismatch;
        var joiner = hello.Self.Node.Address;
        step.Report(kind, joiner, DescribeMismatch(setting, theirs: received, ours: expected));
        if (joiner == state.Self.Address || !NodeAddress.IsValid(joiner))
            return false;
        if (YieldsTo(hello.Self.Node))
        {
            // Send our own hello, for the older node to reject. Not if it lacks the token, because it could then name any address.
            if (kind != MembershipViolationKind.OtherToken)
                contacts.ContactUnlessRecent(joiner, step);
        }
        else
        {
            // The other node only prints these values, so the advice must be a part of them.
            var advice = kind == MembershipViolationKind.UnsupportedRelease ? $" ({ReleaseNumber.Advice})" : "";
            step.Send(joiner, new MembershipMessage.Refused(setting, expected + advice, received));
        }

        return false;
    }

    // Deviation: SWIM §3 lets a joiner broadcast to the group or ask a static coordinator. Here a node becomes a member only through its
    // own message, so late gossip cannot revive a dead node. The joiner contacts each member that a welcome lists. The receiver of a
    // hello also sends its own hello, so both nodes get each other's member list after they were admitted. If a node admits two peers, the
    // second therefore learns of the first, even if they joined on different sides of a partition.
    public void OnHello(MembershipMessage.Hello hello, MembershipStep step)
    {
        RecordJoining(step.Now);
        var joiner = hello.Self.Node;
        var precedence = state.Members.PrecedenceOf(hello.Self);
        if (precedence == Precedence.Removed)
        {
            step.Send(joiner.Address, state.Members.NoticeFor(joiner.Address)); // Notifies it of its removal.
            return;
        }

        var counterAbove = state.Members.CounterToExceed(joiner);
        if (precedence is not (Precedence.EarlierIncarnation or Precedence.Outdated))
        {
            if (state.Addresses.GetOrAddSender(joiner.Address, step) is not { } contact)
            {
                contacts.ReportAddressLimit(joiner.Address, step);
                return;
            }

            state.Members.Admit(hello.Self, precedence, step);

            // Skip a known member that was just contacted, or two nodes would keep responding to each other's hello with another hello.
            if (precedence != Precedence.SameIncarnation || !contact.WasContactedWithin(state.Options.ContactInterval, step.Now))
                contacts.ContactUnlessRecent(joiner.Address, step);
        }

        var proof = HandshakeProof.OfWelcome(state.Options.Token, state.Self.Node, hello.Target);
        var members = MembersExcept(joiner.Address);
        var welcome = new MembershipMessage.Welcome(state.Self.Record, hello.Target, members, counterAbove, proof);
        step.Send(joiner.Address, welcome with { IsProofOptional = HandshakeProof.IsOptional(state.Options) });
        receiver.SendSuspicion(joiner.Address, step); // If we suspect that it has failed, notifies it, so that it can refute that.
    }

    /// <summary>Handles a hello from this same process, which means that a seed is another spelling of our own address.</summary>
    public void OnOwnHello(MembershipMessage.Hello hello, MembershipStep step)
    {
        if (state.Addresses.TryGet(hello.Target, out var contact))
            contact.MarkSelf();
        contacts.CheckSeeds(step);
    }

    public void OnWelcome(MembershipMessage.Welcome welcome, MembershipStep step)
    {
        RecordJoining(step.Now);
        var sender = welcome.Self.Node;
        if (!state.Addresses.TryGet(welcome.Target, out var contact) || contact.ContactedAt is null)
        {
            step.Report(MembershipViolationKind.UnaskedWelcome, sender.Address, $"a welcome for a hello to {welcome.Target}");
            return;
        }

        if (!HandshakeProof.IsValid(state.Options, welcome))
        {
            var detail = DescribeMismatch(SettingName.Token, DescribeProof(welcome.Proof), DescribeOwnToken(welcome.Proof));
            step.Report(MembershipViolationKind.OtherToken, sender.Address, detail);
            return;
        }

        if (!ReleaseNumber.IsSupported(welcome.Self.Release))
        {
            OnWelcomeOfUnsupportedRelease(sender, step);
            return;
        }

        if (welcome.KnownCounter >= RecordCheck.CounterMax || UnknownNodesAmong(welcome.Members) is not { } unknown)
        {
            var detail =
                $"a welcome with counter {welcome.KnownCounter} and {(welcome.Members.IsDefault ? 0 : welcome.Members.Length)} members";
            step.Report(MembershipViolationKind.MalformedRecord, sender.Address, detail);
            return;
        }

        var precedence = state.Members.PrecedenceOf(welcome.Self);
        if (precedence is Precedence.Removed or Precedence.EarlierIncarnation)
        {
            step.Send(sender.Address, state.Members.NoticeFor(sender.Address));
            return;
        }

        if (precedence == Precedence.Outdated)
            return;

        state.Members.Admit(welcome.Self, precedence, step);
        if (welcome.KnownCounter >= state.Self.Node.Incarnation.Counter)
        {
            // The sender knows a later incarnation at our address, so it has not admitted us. Raise our counter above it, and retry.
            refuter.RaiseCounterAbove(welcome.KnownCounter, step);
            contacts.SendHello(contact.Address, step);
        }
        else
        {
            contact.MarkAnswered(sender.Address);
        }

        ContactNew(unknown, step);
        contacts.CheckSeeds(step);
        receiver.SendSuspicion(sender.Address, step);
    }

    /// <summary>
    /// Stops this node if it is still joining. If it has ever admitted a peer, its settings match the cluster's, so the rejecting node is
    /// the misconfigured one.
    /// </summary>
    public void OnRefused(MembershipMessage.Refused refused, string from, MembershipStep step)
    {
        var (setting, expected, received) = refused;
        if (IsJoiner)
        {
            step.Emit(new MembershipEffect.StopNode(new StopCause.SettingDiffers(setting, expected, received, from)));
            return;
        }

        step.Report(MembershipViolationKind.RefusedWhileRunning, from, DescribeMismatch(setting, theirs: expected, ours: received));
        if (state.Addresses.TryGet(from, out var contact))
            state.Addresses.ForgetIfNeverSeen(contact);
    }

    // The sender does not check releases, so it has admitted this node. If this node is the newcomer, it leaves again, and the running
    // cluster sees a graceful leave. A running node must not announce a leave, because gossip would carry it to its real peers.
    private void OnWelcomeOfUnsupportedRelease(NodeId sender, MembershipStep step)
    {
        var (theirs, ours) = (ReleaseNumber.Unsupported, ReleaseNumber.NameOf(ReleaseNumber.Own));
        step.Report(MembershipViolationKind.UnsupportedRelease, sender.Address, DescribeMismatch(SettingName.Release, theirs, ours));
        var isNewcomer = step.Now - _wasJoinerAt < JoinTime && sender.Incarnation < state.Self.Node.Incarnation;
        if (!isNewcomer)
            return;

        foreach (var address in state.Addresses.Contacted.Union(state.Members.All.Select(member => member.Address)))
            step.Send(address, new MembershipMessage.Leaving(state.Self.Node));
        step.Emit(new MembershipEffect.StopNode(new StopCause.SettingDiffers(SettingName.Release, theirs, ours, sender.Address)));
    }

    private void RecordJoining(MonotonicTime now)
    {
        if (IsJoiner)
            _wasJoinerAt = now;
    }

    // If two nodes wait only for each other, the one that started first counts as the cluster. It rejects us, and we do not reject it.
    // Otherwise a new process with a wrong setting would stop one that has served for a long time. The older node may know of us before
    // we know of it.
    private bool YieldsTo(NodeId other) => IsJoiner && other.Incarnation < state.Self.Node.Incarnation;

    private (MembershipViolationKind Kind, string Setting, string Expected, string Received)? FindMismatch(MembershipMessage.Hello hello)
    {
        var (options, versions) = (state.Options, ProtocolVersions.Own);
        if (!versions.Overlap(hello.Versions))
        {
            return (MembershipViolationKind.OtherProtocolVersion, SettingName.ProtocolVersion, $"{versions}", $"{hello.Versions}");
        }

        if (hello.ClusterName != options.ClusterName)
        {
            return (MembershipViolationKind.OtherClusterName, SettingName.ClusterName, options.ClusterName, hello.ClusterName);
        }

        if (!HandshakeProof.IsValid(options, hello))
        {
            return (MembershipViolationKind.OtherToken, SettingName.Token, DescribeOwnToken(hello.Proof), DescribeProof(hello.Proof));
        }

        if (!ReleaseNumber.IsSupported(hello.Self.Release))
        {
            var own = ReleaseNumber.NameOf(ReleaseNumber.Own);
            return (MembershipViolationKind.UnsupportedRelease, SettingName.Release, own, ReleaseNumber.Unsupported);
        }

        return hello.ShardCount == options.ShardCount
            ? null
            : (MembershipViolationKind.OtherShardCount, SettingName.ShardCount, Text(options.ShardCount), Text(hello.ShardCount));

        static string Text(int count) => count.ToString(CultureInfo.InvariantCulture);
    }

    private static string DescribeMismatch(string setting, string theirs, string ours) =>
        $"the {setting} is {theirs} on that node, but {ours} on this node";

    private string DescribeOwnToken(ImmutableArray<byte> theirProof) =>
        state.Options.Token is null ? SharedToken.NotSet
        : theirProof.IsDefaultOrEmpty ? "set"
        : "set to another value";

    private static string DescribeProof(ImmutableArray<byte> proof) => proof.IsDefaultOrEmpty ? SharedToken.NotSet : "set";

    // A welcome must fit in one message however many members there are. Each node lists the members that follow it in address order, so a
    // joiner that contacts them all learns of every member.
    private ImmutableArray<NodeId> MembersExcept(string address)
    {
        var listed = ImmutableArray.CreateBuilder<NodeId>(state.Members.Count);
        var bytes = 0;
        foreach (var member in state.Members.After(state.Self.Address))
        {
            if (member.Address == address)
                continue;

            // An address has ASCII characters only.
            bytes += member.Address.Length + NodeOverheadBytesMax;
            if (bytes > WelcomeBytesMax)
                break;
            listed.Add(member.Node);
        }

        return listed.DrainToImmutable();
    }

    // Returns null if the list is too long or has an invalid node. In a stable cluster all listed nodes are members, which have been
    // validated before.
    private List<NodeId>? UnknownNodesAmong(ImmutableArray<NodeId> listed)
    {
        if (listed.IsDefault || listed.Length > state.Options.AddressesMax)
            return null;

        var unknown = listed.Where(node => !state.Members.Contains(node.Address)).ToList();
        return unknown.TrueForAll(RecordCheck.IsValidNode) ? unknown : null;
    }

    private void ContactNew(List<NodeId> listed, MembershipStep step)
    {
        foreach (var node in listed)
        {
            if (node.Address != state.Self.Address && state.Members.ShouldContact(node))
                contacts.ContactUnlessRecent(node.Address, step);
        }
    }
}
