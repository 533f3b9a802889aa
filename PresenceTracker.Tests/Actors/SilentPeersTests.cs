using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Actors;

public sealed class SilentPeersTests
{
    private const string Peer = "a.example:1";

    private static readonly NodeRecord Record = new(new NodeId(Peer, new Incarnation(1, 1)), 0, []);
    private static readonly MembershipMessage Question = new MembershipMessage.Ping(1, Record, []);

    private readonly SilentPeers _peers = new("0.example:1", peersMax: 2);

    [Fact]
    public void Who_is_asked_each_second_and_says_nothing_is_dialled_anew_less_and_less_often()
    {
        var dials = Enumerable.Range(0, 400).Where(second => _peers.OnSending(Peer, Question, TimeSpan.FromSeconds(second)));

        Assert.Equal([5, 15, 35, 75, 135, 195, 255, 315, 375], dials);
    }

    /// <summary>Else both could dial at the same moment again, of which such a connection comes.</summary>
    [Fact]
    public void The_other_end_waits_longer()
    {
        var other = new SilentPeers("b.example:1", peersMax: 2);

        Assert.Equal(8, Enumerable.Range(0, 400).First(second => other.OnSending(Peer, Question, TimeSpan.FromSeconds(second))));
    }

    [Fact]
    public void Who_answers_now_and_then_keeps_its_connection()
    {
        foreach (var second in Enumerable.Range(0, 400))
        {
            Assert.False(_peers.OnSending(Peer, Question, TimeSpan.FromSeconds(second)));
            if (second % 5 == 0)
                _peers.OnReceived(Peer, new MembershipMessage.Ack(1, Record, []));
        }
    }

    /// <summary>A connection that carries nothing to it: it holds this node for down, and greets it each second.</summary>
    [Fact]
    public void Who_asks_itself_and_does_not_answer_is_dialled_anew_all_the_same()
    {
        var dials = Enumerable
            .Range(0, 6)
            .Where(second =>
            {
                _peers.OnReceived(Peer, new MembershipMessage.Hello(Record, "b.example:1", ProtocolVersions.Own, "presence", 8));
                _peers.OnReceived(Peer, Question);
                _peers.OnReceived(Peer, new MembershipMessage.Announcement(Record, []));
                return _peers.OnSending(Peer, Question, TimeSpan.FromSeconds(second));
            });

        Assert.Equal([5], dials);
    }

    [Fact]
    public void Who_is_asked_seldom_is_not_dialled_anew_before_the_fifth_question()
    {
        var dials = Enumerable.Range(0, 6).Where(question => _peers.OnSending(Peer, Question, TimeSpan.FromMinutes(question)));

        Assert.Equal([5], dials);
    }

    [Fact]
    public void Addresses_that_nobody_asks_any_more_do_not_keep_out_others()
    {
        _peers.OnSending("gone.example:1", Question, TimeSpan.Zero);
        _peers.OnSending("gone.example:2", Question, TimeSpan.Zero);

        Assert.Contains(Enumerable.Range(0, 10), second => _peers.OnSending(Peer, Question, TimeSpan.FromSeconds(second)));
    }
}
