using PresenceTracker.Tests.Membership;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Actors;

/// <summary>Where nodes of the former release are spoken to, and when they are no longer taken for such.</summary>
public sealed class LegacyNodesTests
{
    private const string Address = "10.0.0.7:4053";

    private readonly LegacyNodes _nodes = new(nodesMax: 2);

    [Fact]
    public void A_node_is_of_the_former_release_from_its_handshake_until_it_has_been_upgraded()
    {
        Hear(Address, byFormerPath: true);
        Assert.True(_nodes.Contains(Address));

        Hear(Address, byFormerPath: false);
        Assert.False(_nodes.Contains(Address));
    }

    [Fact]
    public void What_is_no_handshake_says_nothing_of_the_release()
    {
        var leaving = new MembershipMessage.Leaving(CoreDriver.Node(Address, counter: 1));

        _nodes.OnReceived(new MembershipEnvelope(Address, leaving) { ArrivedAtLegacyPath = true });

        Assert.False(_nodes.Contains(Address));
    }

    [Fact]
    public void Names_that_a_stranger_makes_up_take_no_more_room_than_a_cluster()
    {
        string[] names = ["a:1", "b:1", "c:1"];
        foreach (var name in names)
        {
            Hear(name, byFormerPath: true);
        }

        Assert.Equal(["c:1"], names.Where(_nodes.Contains));
    }

    private void Hear(string address, bool byFormerPath) =>
        _nodes.OnReceived(
            new MembershipEnvelope(address, CoreDriver.Welcome(CoreDriver.Node(address, counter: 1))) { ArrivedAtLegacyPath = byFormerPath }
        );
}
