using static PresenceTracker.Tests.Protocol.Membership.CoreDriver;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Tests the gossip of membership updates between probes (Lifeguard §III). A refutation is a suspected node's proof that it is alive. An
/// announcement is a message that only carries such updates.
/// </summary>
public sealed class DisseminationTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    [Fact]
    public void Update_is_sent_to_three_members_every_200_ms_until_its_transmission_limit()
    {
        var driver = WithMembersAndNoPendingUpdates([.. Enumerable.Range(0, 9).Select(i => Node($"m{i}:1", counter: 5))]);
        driver.AdvanceRefuting(Second, [.. driver.Core.Members.Select(member => member.Node)]);
        driver.Receive(new MembershipMessage.Leaving(driver.Core.Members[8].Node));

        // With nine nodes left, the limit is four transmissions. A probe may have used one of them.
        Assert.Equal(3, NextRecipients().Distinct().Count());
        Assert.InRange(NextRecipients().Count(), 0, 1);
        Assert.Empty(NextRecipients());

        IEnumerable<string> NextRecipients() =>
            driver
                .Advance(Interval)
                .Sent<MembershipMessage.Announcement>()
                .Where(sent => sent.Message.Updates.Any(update => update.Kind == UpdateKind.Left))
                .Select(sent => sent.To);
    }

    [Fact]
    public void No_announcements_are_sent_without_updates()
    {
        Assert.Empty(WithMembersAndNoPendingUpdates(B, C).AdvanceAcking(60 * Second, B, C).Sent<MembershipMessage.Announcement>());
    }

    [Fact]
    public void No_announcements_are_sent_without_members()
    {
        var driver = WithMembersAndNoPendingUpdates(B);
        driver.Receive(new MembershipMessage.Leaving(B));

        Assert.Empty(driver.Advance(60 * Second).Sent<MembershipMessage.Announcement>());
    }

    [Fact]
    public void Refutation_reaches_all_nodes_within_one_protocol_period()
    {
        var cluster = new VirtualCluster();
        for (var i = 0; i < 20; i++)
        {
            cluster.Start($"n{i:d2}:1", counter: 5, "n00:1");
        }

        cluster.Events.RunUntil(cluster.AllSeeEachOther, 10 * Second, "all nodes see each other");
        cluster.Run(10 * Second);
        var suspect = cluster.Nodes[7];
        var accuser = cluster.Nodes[3].Core.Self;
        foreach (var node in cluster.Nodes.Where(node => node.Address != accuser.Node.Address))
        {
            node.Feed(
                new MembershipInput.MessageReceived(
                    accuser.Node.Address,
                    UpdateFrom(accuser.Node, UpdateKind.Suspect, suspect.Core.Self.Node)
                )
            );
        }

        Assert.Contains(suspect.Address, cluster.Nodes[0].MembersIn(MemberState.Suspect));

        cluster.Events.RunUntil(
            () => cluster.Nodes.TrueForAll(node => !node.MembersIn(MemberState.Suspect).Any()),
            Second,
            "no node is suspect"
        );
    }
}
