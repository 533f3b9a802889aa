using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Replication;

/// <summary>
/// When a node that was down returns, our copy of its presences (its replica) may list users who have left, so it is not shown until it has
/// caught up. This class asks the node for the number of its latest operation (its context), and retries until it has an answer. That
/// number is the target to catch up to. It then stays fixed, so a node that keeps writing is shown too.
/// </summary>
internal sealed class ReturningNodes(PresenceSet set, TimeSpan retryInterval, TokenSource tokens)
{
    // Each return has its own token, because an answer from before the latest outage is outdated.
    private readonly SortedDictionary<NodeId, ulong> _requests = [];

    /// <summary>Call this after the set has applied the change.</summary>
    public void OnMembershipChanged(MembershipEffect effect, List<ReplicationEffect> effects)
    {
        var node = effect switch
        {
            MembershipEffect.NodeLive(var record) => record.Node,
            MembershipEffect.NodeRenamed(_, var record) => record.Node,
            MembershipEffect.EpochRaised(var raised, var epoch) when epoch.Shard == set.Self.Shard => raised,
            _ => null,
        };
        if (node is not null && set.Replicas.AwaitingTarget(node) is { } replica)
        {
            _requests[node] = tokens.Next();
            Request(replica.Id, isRetry: false, effects);
        }
    }

    public void OnAnswer(GossipEffect.ShowWhenCaughtUp answer)
    {
        if (!IsCurrent(answer.Node, answer.Token) || set.Replicas.AwaitingTarget(answer.Node) is not { } replica)
            return;

        // An answer omits an empty replica. Any other mismatch means that the node's shard has restarted, which the membership will report.
        if (answer.Contexts is [var only] && only.Replica == replica.Id)
            set.Replicas.ShowWhenCaughtUp(replica.Id, only.Context);
        else if (answer.Contexts.IsEmpty && replica.LatestVersion == 0)
            set.Replicas.ShowWhenCaughtUp(replica.Id, context: 0);
    }

    public void TimerFired(ReplicationTimer.ShowReturnedDue timer, List<ReplicationEffect> effects)
    {
        if (!IsCurrent(timer.Node, timer.Token))
            return;

        if (set.Replicas.AwaitingTarget(timer.Node) is { } replica)
            Request(replica.Id, isRetry: true, effects);
        else
            _requests.Remove(timer.Node);
    }

    private bool IsCurrent(NodeId node, ulong token) => _requests.TryGetValue(node, out var current) && current == token;

    private void Request(ReplicaId replica, bool isRetry, List<ReplicationEffect> effects)
    {
        var token = _requests[replica.Node];
        effects.Add(new ReplicationEffect.TellGossip(new GossipInput.ContextRequested(replica, token, isRetry)));
        effects.Add(new ReplicationEffect.ScheduleTimer(new ReplicationTimer.ShowReturnedDue(replica.Node, token), retryInterval));
    }
}
