using Akka.Event;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Actors;

/// <summary>
/// A member of an Akka.Cluster that has no tracker would log a warning for each greeting: two each 0.8 s from every new node, while an
/// application gets its tracker by a rolling deployment.
/// </summary>
public sealed class TrackerProbeTests() : VirtualClockTest()
{
    private static readonly MembershipEnvelope PendingHello = MembershipEnvelope.Of(
        "new:1",
        new MembershipMessage.Refused("shards", "8", "4")
    );

    [Fact]
    public void Who_has_no_tracker_is_asked_and_not_greeted_until_there_is_one()
    {
        var missing = new TrackerProbe(TestActor);
        Sys.EventStream.Subscribe(TestActor, typeof(AllDeadLetters));
        for (var i = 0; i < 3; i++)
        {
            missing.SendHello(Monitor(), PendingHello);

            // Whatever is said to nobody would come before the answer to the next question.
            var answer = ExpectMsg<ActorIdentity>();
            Assert.Null(answer.Subject);
            missing.OnIdentity(answer);
        }

        Sys.ActorOf(Props.Create(() => new Forwarder(TestActor)), "monitor");
        missing.SendHello(Monitor(), PendingHello);
        missing.OnIdentity(ExpectMsg<ActorIdentity>());

        Assert.Same(PendingHello, ExpectMsg<MembershipEnvelope>());
    }

    [Fact]
    public void A_stranger_who_answers_in_the_name_of_another_is_not_given_the_greeting()
    {
        var missing = new TrackerProbe(ActorRefs.Nobody);
        Sys.ActorOf(Props.Create(() => new Forwarder(TestActor)), "monitor");
        var stranger = CreateTestProbe();
        var monitor = Monitor();

        missing.SendHello(monitor, PendingHello);
        missing.OnIdentity(new ActorIdentity(monitor.Path.ToString(), stranger));

        Assert.Same(PendingHello, ExpectMsg<MembershipEnvelope>());
        Assert.False(stranger.HasMessages);
    }

    [Fact]
    public void Who_does_not_answer_is_greeted_all_the_same()
    {
        var missing = new TrackerProbe(ActorRefs.Nobody);
        Sys.ActorOf(Props.Create(() => new Forwarder(TestActor)), "monitor");

        missing.SendHello(Monitor(), PendingHello);
        missing.SendHello(Monitor(), PendingHello);

        Assert.Same(PendingHello, ExpectMsg<MembershipEnvelope>());
    }

    private IActorRef Monitor() => ((ExtendedActorSystem)Sys).Provider.ResolveActorRef("akka://test/user/monitor");

    private sealed class Forwarder : ReceiveActor
    {
        public Forwarder(IActorRef to) => ReceiveAny(to.Tell);
    }
}
