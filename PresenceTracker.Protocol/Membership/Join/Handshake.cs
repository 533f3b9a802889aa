using System.Globalization;
using PresenceTracker.Protocol.Membership.FailureDetection;

namespace PresenceTracker.Protocol.Membership.Join;

/// <summary>
/// Exchanges the first messages between two nodes. They show that the settings agree, and which incarnation of each node is the latest.
/// </summary>
internal sealed class Handshake(MembershipState state, PeerContacts contacts, Refuter refuter, UpdateReceiver receiver)
{
    // This is below the message limit of 64 KB, with room for the rest of the welcome.
    private const int WelcomeBytesMax = 56 * 1024;

    // An upper bound for the counter, process id, tags and lengths of one node.
    private const int NodeOverheadBytesMax = 32;

    // A node that has never had a member has not shown that its settings match the cluster's, however long it has waited for its seeds.
    private bool IsJoiner => !state.Members.HasEverHadOne && contacts.AwaitsAnswer;

    /// <summary>
    /// Returns whether the sender's settings match ours. If not, reports the mismatch and rejects the sender, unless this node is a
    /// younger joiner (see <see cref="YieldsTo"/>).
    /// </summary>
    public bool Fits(MembershipMessage.Hello hello, MembershipStep step)
    {
        if (Difference(hello) is not { } difference)
            return true;

        var (kind, setting, expected, received) = difference;
        var joiner = hello.Self.Node.Address;
        step.Report(kind, joiner, $"{setting} {received} instead of {expected}");
        if (joiner == state.Self.Address || !NodeAddress.IsValid(joiner))
            return false;
        if (YieldsTo(hello.Self.Node))
        {
            // A sender without the token can name any address, so this node does not contact it.
            if (kind != MembershipViolationKind.OtherToken)
                contacts.ContactUnlessRecent(joiner, step);
        }
        else
        {
            step.Send(joiner, new MembershipMessage.Refused(setting, expected, received));
        }

        return false;
    }

    // Deviation: SWIM §3 lets a joiner broadcast to the group or ask a static coordinator. Here a node becomes a member only through its
    // own message, so late gossip cannot revive a dead node. The joiner contacts each member that a welcome lists. The receiver of a
    // hello also sends its own hello, so both nodes get each other's member list after they were admitted. Of any two members of a node,
    // the later one therefore learns of the earlier one, even if they joined on different sides of a partition.
    public void OnHello(MembershipMessage.Hello hello, MembershipStep step)
    {
        var joiner = hello.Self.Node;
        var precedence = state.Members.Judge(hello.Self);
        if (precedence == Precedence.Removed)
        {
            step.Send(joiner.Address, state.Members.NoticeFor(joiner.Address));
            return;
        }

        var counterAbove = state.Members.CounterAbove(joiner);
        if (precedence is not (Precedence.EarlierLife or Precedence.Outdated))
        {
            if (state.Addresses.NoteSpeaker(joiner.Address, step) is not { } contact)
            {
                contacts.ReportFullBook(joiner.Address, step);
                return;
            }

            state.Members.Admit(hello.Self, precedence, step);
            if (!HasJustAnswered(contact, precedence, step))
                contacts.ContactUnlessRecent(joiner.Address, step);
        }

        var proof = HandshakeProof.OfWelcome(state.Options.Token, state.Self.Node, hello.Target);
        step.Send(
            joiner.Address,
            new MembershipMessage.Welcome(state.Self.Record, hello.Target, OthersThan(joiner.Address), counterAbove, proof)
        );
        receiver.SendSuspicion(joiner.Address, step);
    }

    /// <summary>Handles a hello from this same process, which means that a seed is another spelling of our own address.</summary>
    public void OnOwnHello(MembershipMessage.Hello hello, MembershipStep step)
    {
        if (state.Addresses.TryGet(hello.Target, out var contact))
            contact.TurnedOutToBeSelf();
        contacts.ReviewSeeds(step);
    }

    public void OnWelcome(MembershipMessage.Welcome welcome, MembershipStep step)
    {
        var host = welcome.Self.Node;
        if (!state.Addresses.TryGet(welcome.Target, out var contact) || contact.ContactedAt is null)
        {
            step.Report(MembershipViolationKind.UnaskedWelcome, host.Address, $"a welcome for a hello to {welcome.Target}");
            return;
        }

        if (!HandshakeProof.Fits(state.Options.Token, welcome))
        {
            step.Report(
                MembershipViolationKind.OtherToken,
                host.Address,
                $"a welcome whose {SettingName.Token} is {Presence(welcome.Proof)}"
            );
            return;
        }

        if (welcome.KnownCounter >= RecordCheck.CounterMax || StrangersAmong(welcome.Members) is not { } strangers)
        {
            step.Report(
                MembershipViolationKind.MalformedRecord,
                host.Address,
                $"a welcome with counter {welcome.KnownCounter} and {(welcome.Members.IsDefault ? 0 : welcome.Members.Length)} members"
            );
            return;
        }

        var precedence = state.Members.Judge(welcome.Self);
        if (precedence is Precedence.Removed or Precedence.EarlierLife)
        {
            step.Send(host.Address, state.Members.NoticeFor(host.Address));
            return;
        }

        if (precedence == Precedence.Outdated)
            return;

        state.Members.Admit(welcome.Self, precedence, step);
        if (welcome.KnownCounter >= state.Self.Node.Incarnation.Counter)
        {
            // The other node has not admitted us yet, so raise the counter and contact it again as the later incarnation.
            refuter.RaiseCounterAbove(welcome.KnownCounter, step);
            contacts.SendHello(contact.Address, step);
        }
        else
        {
            contact.Answered(host.Address);
        }

        ContactNew(strangers, step);
        contacts.ReviewSeeds(step);
        receiver.SendSuspicion(host.Address, step);
    }

    /// <summary>
    /// Stops this node if it is a joiner. A node that has had members has shown that its settings are right, so the rejecting node's are
    /// wrong.
    /// </summary>
    public void OnRefused(MembershipMessage.Refused refused, string from, MembershipStep step)
    {
        if (IsJoiner)
        {
            step.Emit(
                new MembershipEffect.StopNode(new StopCause.SettingDiffers(refused.Setting, refused.Expected, refused.Received, from))
            );
            return;
        }

        step.Report(
            MembershipViolationKind.RefusedWhileRunning,
            from,
            $"the {refused.Setting} is {refused.Expected} on that node, but {refused.Received} on this node"
        );
        if (state.Addresses.TryGet(from, out var contact))
            state.Addresses.ForgetIfNeverSeen(contact);
    }

    // If two nodes wait only for each other, the one that started first counts as the cluster. It rejects us, and we do not reject it.
    // Otherwise a new process with a wrong setting would stop one that has served for a long time. The older node may know of us before
    // we know of it.
    private bool YieldsTo(NodeId other) => IsJoiner && other.Incarnation < state.Self.Node.Incarnation;

    private (MembershipViolationKind Kind, string Setting, string Expected, string Received)? Difference(MembershipMessage.Hello hello)
    {
        if (!ProtocolVersions.Own.Overlap(hello.Versions))
        {
            return (
                MembershipViolationKind.OtherProtocolVersion,
                SettingName.ProtocolVersion,
                $"{ProtocolVersions.Own}",
                $"{hello.Versions}"
            );
        }

        if (hello.ClusterName != state.Options.ClusterName)
        {
            return (MembershipViolationKind.OtherClusterName, SettingName.ClusterName, state.Options.ClusterName, hello.ClusterName);
        }

        if (!HandshakeProof.Fits(state.Options.Token, hello))
        {
            var isAnother = state.Options.Token is not null && !hello.Proof.IsDefaultOrEmpty;
            var expected =
                isAnother ? "set to another value"
                : state.Options.Token is null ? "not set"
                : "set";
            return (MembershipViolationKind.OtherToken, SettingName.Token, expected, Presence(hello.Proof));
        }

        return hello.ShardCount == state.Options.ShardCount
            ? null
            : (
                MembershipViolationKind.OtherShardCount,
                SettingName.ShardCount,
                state.Options.ShardCount.ToString(CultureInfo.InvariantCulture),
                hello.ShardCount.ToString(CultureInfo.InvariantCulture)
            );
    }

    private static string Presence(ImmutableArray<byte> proof) => proof.IsDefaultOrEmpty ? "not set" : "set";

    // Whether this node has just sent a hello to this known member. Without this check, two nodes would keep responding to each other's
    // hello with another hello.
    private bool HasJustAnswered(Contact contact, Precedence precedence, MembershipStep step) =>
        precedence == Precedence.SameLife
        && contact.ContactedAt is { } contactedAt
        && step.Now - contactedAt < state.Options.GreetingInterval;

    // A welcome must fit in one message however many members there are. Each node lists the members that follow it in address order, so a
    // joiner that contacts them all learns of every member.
    private ImmutableArray<NodeId> OthersThan(string address)
    {
        var named = ImmutableArray.CreateBuilder<NodeId>(state.Members.Count);
        var bytes = 0;
        foreach (var member in state.Members.After(state.Self.Address))
        {
            if (member.Address == address)
                continue;

            // An address has ASCII characters only.
            bytes += member.Address.Length + NodeOverheadBytesMax;
            if (bytes > WelcomeBytesMax)
                break;
            named.Add(member.Node);
        }

        return named.DrainToImmutable();
    }

    // Returns null if the list is too long or has an invalid node. In a stable cluster all listed nodes are members, which have been
    // validated before.
    private List<NodeId>? StrangersAmong(ImmutableArray<NodeId> named)
    {
        if (named.IsDefault || named.Length > state.Options.AddressesMax)
            return null;

        var strangers = new List<NodeId>();
        foreach (var node in named)
        {
            if (state.Members.Contains(node.Address))
                continue;
            if (!RecordCheck.IsNode(node))
                return null;
            strangers.Add(node);
        }

        return strangers;
    }

    private void ContactNew(List<NodeId> named, MembershipStep step)
    {
        foreach (var node in named)
        {
            if (node.Address != state.Self.Address && state.Members.IsNews(node))
                contacts.ContactUnlessRecent(node.Address, step);
        }
    }
}
