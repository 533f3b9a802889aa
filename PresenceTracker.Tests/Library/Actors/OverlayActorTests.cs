using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>
/// Three nodes that are configured like a large cluster: they forward broadcasts through a few neighbors (the overlay), instead of sending
/// to every node directly (the full mesh).
/// </summary>
public sealed class OverlayActorTests() : SeveralNodesTest(count: 3, "akka.loglevel = OFF, presence.overlay.full-mesh-limit = 2")
{
    [Fact]
    public async Task A_broadcast_announcement_reaches_the_membership_actor_of_another_node()
    {
        // Far more than the few announcements that the nodes send each other directly.
        const int Announcements = 100;
        using var metrics = new MeterProbe(B.Self.Address);
        var overlay = Nodes[0].System.ActorSelection($"{ActorPaths.Root}/overlay");
        var record = B.Directory.Nodes.Single(node => node.Record.Node.Address == A.Self.Address).Record;

        // Keep sending, because broadcasts are lost until the overlay has formed.
        await Expect.UntilAsync(
            () =>
            {
                overlay.Tell(new MembershipEffect.Broadcast(new MembershipMessage.Announcement(record, [])));
                return B.HasFailed || metrics.Read("presence.membership.received", "kind=Announcement") >= Announcements;
            },
            "B to receive the announcements"
        );

        Assert.Null(B.WhyNotReady);
    }
}
