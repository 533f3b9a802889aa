using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Removals;

/// <summary>
/// Carries removals by key or owner, and kicks, to every node. The called node keeps each as one <see cref="RemovalCall"/>, and sends it
/// to each peer until that acknowledges it. A node that was unreachable thus applies it when it returns.
/// </summary>
/// <remarks>
/// This is the hinted handoff of Dynamo (DeCandia et al., 2007, section 4.6). Deviation: the hint is a filter with a time, so it also
/// covers presences that the called node has never listed. It shares the mailbox of <see cref="LeasesPart"/>.
/// </remarks>
internal sealed class RemovalsPart
{
    /// <summary>How many removals a node keeps for its peers, and how many it remembers as applied. Each takes about 300 bytes.</summary>
    public const int RecordsMax = 10_000;

    /// <summary>As long as a silent node is kept by default.</summary>
    public static readonly TimeSpan KeptFor = TimeSpan.FromMinutes(20);

    // By process id, which stays when a node raises its incarnation.
    private readonly SortedDictionary<ulong, RemovalPeer> _peers = [];
    private readonly LeaseClock _clock;
    private readonly int _shardCount;
    private readonly RemovalReceiver _receiver;
    private readonly RemovalSender _sender;

    public RemovalsPart(
        LeaseOptions options,
        int shardCount,
        LeaseClock clock,
        RememberedRemovals remembered,
        UnresponsivePeers unresponsive
    )
    {
        (_clock, _shardCount) = (clock, shardCount);
        _receiver = new RemovalReceiver(clock, remembered, options.AnswerWait);
        _sender = new RemovalSender(_peers, _receiver, unresponsive, clock, options);
    }

    public void Receive(object message, IPartContext context)
    {
        switch (message)
        {
            case RemovalInput.Requested request:
                _sender.Begin(request, context);
                break;
            case RemovalInput.WaitOver(var number):
                _sender.OnWaitOver(number, context);
                break;
            case RemovalInput.RetryDue(var peer, var token) when peer.InFlight == token:
                _sender.Send(peer, context);
                break;
            case RemovalInput.ShardDone done:
                done.Batch.OnShardDone(done);
                break;
            case LeaseInput.MessageReceived(var from, RemovalMessage received):
                OnMessage(from, received, context);
                break;
            case MembershipEffect effect:
                OnMembershipChanged(effect, context);
                break;
        }
    }

    private RemovalPeer? Find(NodeId node) =>
        _peers.GetValueOrDefault(node.Incarnation.ProcessId) is { } peer && peer.Node.IsSameProcess(node) ? peer : null;

    private void OnMessage(NodeId from, RemovalMessage message, IPartContext context)
    {
        if (Find(from) is not { } peer)
        {
            context.Execute(new LeaseEffect.ReportViolation(LeaseViolation.NotAPeer, from));
            return;
        }

        _clock.Observe(message.Clock);
        if (message is RemovalMessage.RemovalRequest request)
            _receiver.Serve(peer, request, context);
        else
            _sender.OnAnswer(peer, (RemovalMessage.RemovalAnswer)message, context);
    }

    private void OnMembershipChanged(MembershipEffect effect, IPartContext context)
    {
        switch (effect)
        {
            case MembershipEffect.IdentityConfirmed:
                _receiver.ShardCount = _shardCount;
                break;
            case MembershipEffect.NodeLive(var record):
                OnUp(record, context);
                break;
            case MembershipEffect.NodeRenamed(_, var record):
                OnUp(record, context);
                break;
            case MembershipEffect.NodeDown(var node):
                Find(node)?.IsDown = true;
                break;
            case MembershipEffect.NodeRemoved(var node, _) when Find(node) is { } peer && peer.Node == node:
                _peers.Remove(node.Incarnation.ProcessId);
                _sender.OnRemoved(peer, context);
                break;
        }
    }

    // A new peer gets all records too, because a node that has missed one can hand its leases over to it.
    private void OnUp(NodeRecord record, IPartContext context)
    {
        var peer = _peers[record.Node.Incarnation.ProcessId] = Find(record.Node) ?? new RemovalPeer(record);
        (peer.Node, peer.IsDown) = (record.Node, false);
        _sender.Send(peer, context);
    }
}
