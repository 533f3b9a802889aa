using PresenceTracker.Tests.Protocol.Membership;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>How peers that run release 0.1 are recognized. Such a peer sends its handshake to the actor path of that release.</summary>
public sealed class LegacyNodesTests
{
    private const string Address = "10.0.0.7:4053";

    private readonly LegacyNodes _nodes = new(nodesMax: 2);

    [Fact]
    public void A_node_is_legacy_from_its_handshake_until_it_is_upgraded()
    {
        ReceiveHandshake(Address, atLegacyPath: true);
        Assert.True(_nodes.Contains(Address));

        ReceiveHandshake(Address, atLegacyPath: false);
        Assert.False(_nodes.Contains(Address));
    }

    [Fact]
    public void Only_a_handshake_marks_a_node_as_legacy()
    {
        var leaving = new MembershipMessage.Leaving(CoreDriver.Node(Address, counter: 1));

        _nodes.OnReceived(new MembershipEnvelope(Address, leaving) { ArrivedAtLegacyPath = true });

        Assert.False(_nodes.Contains(Address));
    }

    [Fact]
    public void Forged_addresses_cannot_grow_the_set_past_its_limit()
    {
        string[] addresses = ["a:1", "b:1", "c:1"];
        foreach (var address in addresses)
        {
            ReceiveHandshake(address, atLegacyPath: true);
        }

        Assert.Equal(["c:1"], addresses.Where(_nodes.Contains));
    }

    private void ReceiveHandshake(string address, bool atLegacyPath) =>
        _nodes.OnReceived(
            new MembershipEnvelope(address, CoreDriver.Welcome(CoreDriver.Node(address, counter: 1))) { ArrivedAtLegacyPath = atLegacyPath }
        );
}
