using static PresenceTracker.Protocol.Membership.MembershipMessage;

namespace PresenceTracker.Tests.Protocol.Membership;

/// <summary>
/// Nodes of three releases, named by their addresses. Only "new" nodes see that a record of an "old" one is too old. The old and the
/// "previous" ones accept all nodes, as the released ones do. A lower counter means an earlier start.
/// </summary>
public sealed class ReleaseTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly VirtualCluster _cluster = new()
    {
        Rewrite = (from, to, message) => from is ['o', ..] && to is ['n', ..] ? AsOld(message) : message,
    };

    [Fact]
    public void The_release_number_follows_the_version_of_the_assembly() =>
        Assert.Equal(typeof(ReleaseNumber).Assembly.GetName().Version!.ToString(2), ReleaseNumber.NameOf(ReleaseNumber.Own));

    [Theory]
    [InlineData(ReleaseNumber.Previous - 1, null)]
    [InlineData(ReleaseNumber.Previous, MemberState.Up)]
    [InlineData(ReleaseNumber.Own + 2, MemberState.Up)]
    internal void Only_releases_before_the_previous_one_are_rejected(uint release, MemberState? state)
    {
        var (driver, hello) = (CoreDriver.Started(), CoreDriver.Hello(CoreDriver.B));

        driver.Receive(hello with { Self = hello.Self with { Release = release } });

        Assert.Equal(state, driver.StateOf("b:1"));
    }

    [Fact]
    public void An_old_joiner_stops_with_the_advice_and_the_running_node_only_reports_it()
    {
        var running = Start("new:1", counter: 1);

        var old = Start("old:1", counter: 2, "new:1");

        Assert.Contains(ReleaseNumber.Advice, Assert.IsType<StopCause.SettingDiffers>(old.StopCause).Expected, StringComparison.Ordinal);
        Assert.Equal(MembershipViolationKind.UnsupportedRelease, running.Events.OnlyViolation());
    }

    [Theory]
    [InlineData("old:1")]
    [InlineData("previous:1")]
    [InlineData("old:1", "old:2", "previous:1")]
    public void A_new_joiner_leaves_a_cluster_that_has_an_old_member_and_no_node_suspects_it(params string[] seeds)
    {
        VirtualNode[] running = [Start("old:1", counter: 1), Start("old:2", counter: 2, "old:1"), Start("previous:1", counter: 3, "old:1")];

        var joiner = Start("new:1", counter: 4, seeds);

        Assert.Equal(SettingName.Release, Assert.IsType<StopCause.SettingDiffers>(joiner.StopCause).Setting);
        Assert.All(running, node => Assert.Equal(2, node.MembersIn(MemberState.Up).Count()));
        AssertUndisturbed(running);
    }

    [Fact]
    public void An_old_node_that_joins_through_the_previous_release_causes_no_suspicion_and_no_growing_traffic()
    {
        var previous = Start("previous:1", counter: 1);
        var current = Enumerable.Range(1, 5).Select(n => Start($"new:{n}", counter: 2, "previous:1")).ToArray();

        var old = Start("old:1", counter: 3, "previous:1");
        var early = DeliveredIn(5 * Minute);
        var late = DeliveredIn(5 * Minute);

        AssertUndisturbed([previous, old, .. current]);
        Assert.All(current, node => Assert.Equal(5, node.MembersIn(MemberState.Up).Count()));
        Assert.All(current, node => Assert.DoesNotContain("old:1", node.MembersIn(MemberState.Up)));
        Assert.InRange(late, 1, early + (early / 20));
    }

    [Fact]
    public void Running_nodes_ignore_an_old_seed_that_started_earlier_and_admit_it_once_it_is_upgraded()
    {
        var old = Start("old:1", counter: 1);
        VirtualNode[] current = [Start("new:1", counter: 2), Start("new:2", counter: 3, "new:1")];

        current[1].Feed(new MembershipInput.SeedsChanged(["new:1", "old:1"]));
        _cluster.Run(Minute);
        AssertUndisturbed([old, .. current]);
        Assert.Equal(["new:1"], current[1].MembersIn(MemberState.Up));

        _cluster.Kill(old);
        _cluster.Rewrite = (_, _, message) => message;
        Start("old:1", counter: 4);
        Assert.True(_cluster.AllSeeEachOther());
    }

    private static void AssertUndisturbed(VirtualNode[] nodes) =>
        Assert.DoesNotContain(nodes.SelectMany(node => node.Events), effect =>
            effect is MembershipEffect.NodeSuspected or MembershipEffect.NodeDown or MembershipEffect.StopNode
        );

    private static MembershipMessage AsOld(MembershipMessage message) =>
        message switch
        {
            Hello hello => hello with { Self = hello.Self with { Release = 0 } },
            Welcome welcome => welcome with { Self = welcome.Self with { Release = 0 } },
            Ping ping => ping with { Self = ping.Self with { Release = 0 } },
            _ => message,
        };

    private VirtualNode Start(string address, ulong counter, params string[] seeds)
    {
        _cluster.ClearEvents();
        var node = _cluster.Start(address, counter, seeds);
        _cluster.Run(Minute);
        return node;
    }

    private long DeliveredIn(TimeSpan time)
    {
        var before = _cluster.Delivered;
        _cluster.Run(time);
        return _cluster.Delivered - before;
    }
}
