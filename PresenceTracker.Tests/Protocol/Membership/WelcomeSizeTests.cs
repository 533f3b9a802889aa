namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>Tests the size of a welcome, the handshake response that lists the other nodes.</summary>
public sealed class WelcomeSizeTests
{
    [Fact]
    public void Welcome_of_a_very_large_cluster_fits_into_a_message_and_lists_the_members_after_its_sender()
    {
        var members = Enumerable
            .Range(0, 990)
            .Select(i =>
                CoreDriver.Node($"node-{i:000}.presence.some-namespace-with-a-long-name.svc.cluster.local:4053", counter: 1_700_000_000)
            )
            .ToArray();
        var driver = CoreDriver.WithMembers(members);
        var joiner = CoreDriver.Node("joiner:1", counter: 1_700_000_001);

        var welcome = Assert.Single(driver.Receive(CoreDriver.Hello(joiner)).Sent<MembershipMessage.Welcome>()).Message;

        Assert.InRange(welcome.Members.Length, 500, members.Length - 1);
        Assert.Equal(members[0], welcome.Members[0]);
        Assert.InRange(
            MembershipCodec.Encode(new MembershipEnvelope(CoreDriver.OwnAddress, welcome)).Length,
            1,
            WireLimits.MessageBytesMax
        );
    }
}
