using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>When a node reconnects to a peer that does not respond. <c>OnSending</c> returns true if it is time to reconnect.</summary>
public sealed class SilentPeersTests
{
    private const string Peer = "a.example:1";

    private static readonly NodeRecord Record = new(new NodeId(Peer, new Incarnation(1, 1)), 0, []);
    private static readonly MembershipMessage Ping = new MembershipMessage.Ping(1, Record, []);

    private readonly SilentPeers _peers = new("0.example:1", peersMax: 2);

    [Fact]
    public void A_silent_peer_is_reconnected_with_exponential_backoff()
    {
        var reconnects = Enumerable.Range(0, 400).Where(second => _peers.OnSending(Peer, Ping, TimeSpan.FromSeconds(second)));

        Assert.Equal([5, 15, 35, 75, 135, 195, 255, 315, 375], reconnects);
    }

    /// <summary>Otherwise both nodes could reconnect simultaneously, which can leave a one-way connection.</summary>
    [Fact]
    public void The_node_with_the_higher_address_waits_longer()
    {
        var other = new SilentPeers("b.example:1", peersMax: 2);

        Assert.Equal(8, Enumerable.Range(0, 400).First(second => other.OnSending(Peer, Ping, TimeSpan.FromSeconds(second))));
    }

    [Fact]
    public void A_peer_that_responds_occasionally_keeps_its_connection()
    {
        foreach (var second in Enumerable.Range(0, 400))
        {
            Assert.False(_peers.OnSending(Peer, Ping, TimeSpan.FromSeconds(second)));
            if (second % 5 == 0)
                _peers.OnReceived(Peer, new MembershipMessage.Ack(1, Record, []));
        }
    }

    /// <summary>On a one-way connection, the peer considers this node down and sends a handshake every second.</summary>
    [Fact]
    public void A_peer_that_sends_requests_but_no_responses_is_reconnected()
    {
        var reconnects = Enumerable
            .Range(0, 6)
            .Where(second =>
            {
                _peers.OnReceived(Peer, new MembershipMessage.Hello(Record, "b.example:1", ProtocolVersions.Own, "presence", 8));
                _peers.OnReceived(Peer, Ping);
                _peers.OnReceived(Peer, new MembershipMessage.Announcement(Record, []));
                return _peers.OnSending(Peer, Ping, TimeSpan.FromSeconds(second));
            });

        Assert.Equal([5], reconnects);
    }

    [Fact]
    public void A_peer_is_reconnected_only_after_five_unanswered_requests()
    {
        var reconnects = Enumerable.Range(0, 6).Where(request => _peers.OnSending(Peer, Ping, TimeSpan.FromMinutes(request)));

        Assert.Equal([5], reconnects);
    }

    [Fact]
    public void Stale_addresses_do_not_keep_a_new_peer_from_being_tracked()
    {
        _peers.OnSending("gone.example:1", Ping, TimeSpan.Zero);
        _peers.OnSending("gone.example:2", Ping, TimeSpan.Zero);

        Assert.Contains(Enumerable.Range(0, 10), second => _peers.OnSending(Peer, Ping, TimeSpan.FromSeconds(second)));
    }
}
