using Akka.Event;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>
/// Tests when the actor sends changes (pushes) in the brief encoding, which abbreviates the sender's id. A peer announces that it accepts
/// this encoding with <c>AcceptsBriefEncoding</c>. The system has no remoting, so the test observes messages to other nodes as dead
/// letters.
/// </summary>
public sealed class HeartbeatActorTests : VirtualTimeTest
{
    private static readonly NodeId Peer = new("peer:1", new Incarnation(1, 2));

    private int _tracked;

    [Fact]
    public async Task Pushes_use_the_brief_encoding_only_while_a_known_peer_accepts_it()
    {
        var heartbeat = await ActorAsync("heartbeat");
        var sent = new Recorder(Sys, "sent");
        Sys.EventStream.Subscribe(sent, typeof(SuppressedDeadLetter));

        // The announcement is ignored, because the sender is not a peer yet.
        heartbeat.Tell(MessageFromPeer(takesBrief: true));
        heartbeat.Tell(new GossipInput.PeerUp(Peer));
        heartbeat.Tell(MessageFromPeer(takesBrief: false));
        Assert.False(await IsPushBriefAsync(sent));

        heartbeat.Tell(MessageFromPeer(takesBrief: true));
        Assert.True(await IsPushBriefAsync(sent));

        // The peer does not know this node's new id yet.
        heartbeat.Tell(new MembershipEffect.IncarnationRaised(Tracker.Self, new NodeId("self:1", new Incarnation(3, 4))));
        Assert.False(await IsPushBriefAsync(sent));

        heartbeat.Tell(MessageFromPeer(takesBrief: true));
        heartbeat.Tell(new GossipInput.PeerGone(Peer));
        heartbeat.Tell(new GossipInput.PeerUp(Peer));
        Assert.False(await IsPushBriefAsync(sent));
    }

    private static GossipEnvelope MessageFromPeer(bool takesBrief) =>
        new(Peer, new GossipMessage.DigestEqual(Synced: true)) { AcceptsBriefEncoding = takesBrief };

    private async Task<bool> IsPushBriefAsync(Recorder sent)
    {
        await Tracker.TrackAsync(Room, $"{_tracked++}", Owner.Connection("c"));
        await SettleAsync();
        await AdvanceAsync(await ActorAsync("heartbeat"), TimeSpan.FromMilliseconds(10));
        return Assert
            .Single(sent.Take<SuppressedDeadLetter>().Select(letter => letter.Message).OfType<GossipEnvelope>(), envelope =>
                envelope.Message is GossipMessage.Push
            )
            .AcceptsBriefEncoding;
    }
}
