using Akka.Event;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>
/// While a rolling deployment adds the tracker to an Akka.Cluster, members without one must not receive handshakes. They would log two
/// warnings every 0.8 s for each new node.
/// </summary>
public sealed class TrackerProbeTests() : VirtualClockTest()
{
    // Stands for the handshake request. The probe does not look at its content.
    private static readonly MembershipEnvelope PendingHello = new("new:1", new MembershipMessage.Refused("shards", "8", "4"));

    [Fact]
    public void The_handshake_is_held_back_until_the_member_has_a_tracker()
    {
        var probe = new TrackerProbe(TestActor);
        Sys.EventStream.Subscribe(TestActor, typeof(AllDeadLetters));
        for (var i = 0; i < 3; i++)
        {
            probe.SendHello(Monitor(), PendingHello);

            // A handshake would show up as a dead letter before the next reply.
            var answer = ExpectMsg<ActorIdentity>();
            Assert.Null(answer.Subject);
            probe.OnIdentity(answer);
        }

        Sys.ActorOf(Props.Create(() => new Forwarder(TestActor)), "monitor");
        probe.SendHello(Monitor(), PendingHello);
        probe.OnIdentity(ExpectMsg<ActorIdentity>());

        Assert.Same(PendingHello, ExpectMsg<MembershipEnvelope>());
    }

    [Fact]
    public void A_forged_reply_does_not_redirect_the_handshake()
    {
        var probe = new TrackerProbe(ActorRefs.Nobody);
        Sys.ActorOf(Props.Create(() => new Forwarder(TestActor)), "monitor");
        var impostor = CreateTestProbe();
        var monitor = Monitor();

        probe.SendHello(monitor, PendingHello);
        probe.OnIdentity(new ActorIdentity(monitor.Path.ToString(), impostor));

        Assert.Same(PendingHello, ExpectMsg<MembershipEnvelope>());
        Assert.False(impostor.HasMessages);
    }

    [Fact]
    public void A_member_that_never_replies_gets_the_second_handshake()
    {
        var probe = new TrackerProbe(ActorRefs.Nobody);
        Sys.ActorOf(Props.Create(() => new Forwarder(TestActor)), "monitor");

        probe.SendHello(Monitor(), PendingHello);
        probe.SendHello(Monitor(), PendingHello);

        Assert.Same(PendingHello, ExpectMsg<MembershipEnvelope>());
    }

    private IActorRef Monitor() => ((ExtendedActorSystem)Sys).Provider.ResolveActorRef("akka://test/user/monitor");

    private sealed class Forwarder : ReceiveActor
    {
        public Forwarder(IActorRef to) => ReceiveAny(to.Tell);
    }
}
