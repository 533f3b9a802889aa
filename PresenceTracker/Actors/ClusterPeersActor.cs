using Akka.Cluster;
using static Akka.Cluster.ClusterEvent;
using Member = Akka.Cluster.Member;

namespace PresenceTracker.Actors;

/// <summary>
/// Translates Akka.Cluster events into membership inputs for its parent, <see cref="ReplicaMonitorActor"/>. The decisions are in
/// <see cref="ClusterPeers"/>.
/// </summary>
/// <param name="selfAddress">The address of this node.</param>
/// <param name="role">The role of the members that run a tracker; empty for all members.</param>
internal sealed class ClusterPeersActor(string selfAddress, string role) : UntypedActor
{
    public const string Name = "cluster-peers";

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ClusterPeers _peers = new(selfAddress);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case CurrentClusterState state:
                Tell(new ClusterChange.Snapshot([.. state.Members.Where(IsPeer).Select(Translate)]));
                foreach (var member in state.Unreachable.Where(IsPeer))
                    Tell(new ClusterChange.Unreachable(AddressOf(member)));
                break;
            case MemberRemoved removed when HasRole(removed.Member):
                Tell(new ClusterChange.Removed(Translate(removed.Member), HasLeft: removed.PreviousStatus == MemberStatus.Exiting));
                break;
            case IMemberEvent change when IsPeer(change.Member):
                Tell(new ClusterChange.Changed(Translate(change.Member)));
                break;
            case UnreachableMember unreachable when IsPeer(unreachable.Member):
                Tell(new ClusterChange.Unreachable(AddressOf(unreachable.Member)));
                break;
            case ClusterShuttingDown:
                // During shutdown, Akka.Cluster reports every member as removed. Ignore those events, because only this node is leaving.
                _cluster.Unsubscribe(Self);
                var self = _cluster.SelfMember;
                Tell(new ClusterChange.Removed(Translate(self), HasLeft: self.Status is MemberStatus.Leaving or MemberStatus.Exiting));
                Become(Unhandled);
                break;
        }
    }

    protected override void PreStart() =>
        _cluster.Subscribe(
            Self,
            SubscriptionInitialStateMode.InitialStateAsSnapshot,
            typeof(IMemberEvent),
            typeof(UnreachableMember),
            typeof(ClusterShuttingDown)
        );

    protected override void PostStop() => _cluster.Unsubscribe(Self);

    private void Tell(ClusterChange change)
    {
        foreach (var input in _peers.Handle(change))
        {
            Context.Parent.Tell(input);
        }
    }

    // A joining member has not been admitted to the cluster yet.
    private bool IsPeer(Member member) => HasRole(member) && member.Status is not (MemberStatus.Joining or MemberStatus.Removed);

    private bool HasRole(Member member) => role.Length == 0 || member.HasRole(role);

    private static ClusterMember Translate(Member member) =>
        new(AddressOf(member), (uint)member.UniqueAddress.Uid, IsLeaving: member.Status is not (MemberStatus.Up or MemberStatus.WeaklyUp));

    private static string AddressOf(Member member) => $"{member.Address.Host}:{member.Address.Port}";
}
