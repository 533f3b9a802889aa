namespace PresenceTracker.Simulator.Reports;

/// <summary>Formats messages for a trace. A record's default text would show only the type names of its collections.</summary>
internal static class TraceText
{
    public static string Of(Envelope envelope) =>
        envelope switch
        {
            GossipEnvelope gossip => Of(gossip.Message),
            MembershipEnvelope membership => Of(membership.Message),
            LeaseEnvelope lease => Of(lease.Message),
            DeliveryEnvelope { Message: DeliveryMessage.Frame frame } =>
                $"Frame {frame.Sequence} of stream {frame.Stream}, {frame.Parts.Length} parts",
            DeliveryEnvelope delivery => delivery.Message.ToString(),
            OverlayEnvelope overlay => overlay.Message.ToString(),
            BroadcastEnvelope broadcast => Of(broadcast.Message),
            _ => envelope.ToString(),
        };

    private static string Of(BroadcastMessage message) =>
        message switch
        {
            BroadcastMessage.Gossip gossip => $"Gossip {gossip.Id} after {gossip.Hops} hops",
            BroadcastMessage.IHave have => $"IHave {string.Join(", ", have.Announcements)}",
            _ => message.ToString(),
        };

    private static string Of(LeaseMessage message) =>
        message switch
        {
            LeaseMessage.LeaseRequest request => $"LeaseRequest {request.Token} {string.Join(", ", request.Calls)}",
            Protocol.Handovers.HandoverMessage.Offer offer =>
                $"Offer {offer.Token} {string.Join(", ", offer.Leases.Select(one => one.Id))}",
            LeaseMessage.HolderRequest request =>
                $"HolderRequest {request.Token} {request.Call.Action} {string.Join(", ", request.Call.Ids)}",
            RemovalMessage.RemovalRequest request =>
                $"RemovalRequest {request.First} {string.Join(", ", request.Records.Select(record => record.Filter))}",
            RemovalMessage.RemovalAnswer answer => $"RemovalAnswer {answer.First} {string.Join(", ", answer.Counts)}",
            LeaseMessage.LeaseAnswer answer => $"LeaseAnswer {answer.Token} {string.Join(", ", answer.Results)}",
            _ => message.ToString(),
        };

    private static string Of(MembershipMessage message) =>
        message switch
        {
            MembershipMessage.Ping ping => $"Ping {ping.Token} {Of(ping.Self, ping.Updates)}, root {ping.Root:x}",
            MembershipMessage.PingRequest request => $"PingRequest {request.Token} of {request.Target} {Of(request.Self, request.Updates)}",
            MembershipMessage.Ack ack => $"Ack {ack.Token} {Of(ack.Self, ack.Updates)}, root {ack.Root:x}",
            MembershipMessage.Nack nack => $"Nack {nack.Token} {Of(nack.Self, nack.Updates)}",
            MembershipMessage.Announcement announcement => $"Announcement {Of(announcement.Self, announcement.Updates)}",
            _ => message.ToString(),
        };

    private static string Of(NodeRecord self, ImmutableArray<MemberUpdate> updates) =>
        $"at {self.Refutation}: {string.Join(", ", updates.Select(update => $"{update.Node} {update.Kind} at {update.Refutation}{(update.Accuser is null ? "" : $" by {update.Accuser}")}"))}";

    private static string Of(GossipMessage message) =>
        message switch
        {
            GossipMessage.Push push => $"Push {push.Number} {push.Changes}",
            GossipMessage.PushFrame frame => $"PushFrame {string.Join("; ", frame.Pushes.Select(push => Of(push)))}",
            GossipMessage.PullReply reply =>
                $"PullReply {reply.Token} {(reply.Changes is { } changes ? changes.ToString() : $"nothing of {reply.Replica}")}{(reply.Last ? ", last" : "")}",
            GossipMessage.DigestContexts contexts =>
                $"DigestContexts {string.Join(", ", contexts.Contexts.Select(context => $"{context.Replica}:{context.Context}"))}, "
                    + $"reply {contexts.Reply} {contexts.Question}, answer to {contexts.AnswerTo}, synced {contexts.Synced}",
            _ => message.ToString(),
        };
}
