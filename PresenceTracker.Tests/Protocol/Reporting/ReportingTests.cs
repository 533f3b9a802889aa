using PresenceTracker.Protocol.Reporting;
using PresenceTracker.Simulator.Reporting;
using static PresenceTracker.Tests.Protocol.Reporting.ReportingScenario;

namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>
/// What the receiver of a simulated cluster gets in normal operation and after each kind of fault. The receiver stands for a webhook. It
/// skips duplicates by their shared id, which every node derives in the same way. A reset makes the receiver discard its earlier state,
/// after which all current presences are reported again.
/// </summary>
public sealed class ReportingTests
{
    [Fact]
    public void Without_faults_each_event_is_sent_once_under_its_shared_id()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 2);
        cluster.Start(2);
        for (var round = 0; round < 6; round++)
        {
            cluster.Join(round % 3, "ann");
            cluster.Leave(round % 3, "ann");
        }

        cluster.AssertConverges();
        Assert.Equal(6 * 2 * Rooms, cluster.Reports.Count);
        Assert.All(cluster.Reports, report =>
            Assert.Matches($"^{report.Event.Change.Presence.Ref}-(joined|left)$", report.Event.Change.Id)
        );
        Assert.Equal([0, 1, 2], cluster.Reports.Select(report => report.Slot).Distinct().Order());
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void Restart_during_a_partition_causes_a_reset_on_its_side_and_another_when_the_sides_merge()
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(2, "ann");
        cluster.Isolate(2);
        cluster.Pass(seconds: 15);
        cluster.Replace(0);
        cluster.Pass(seconds: 15);
        Assert.Equal(1, cluster.ResetsOf(ResetCause.BacklogLost));
        Assert.Empty(cluster.OnlineAtReceiver);

        cluster.Heal(2);

        cluster.AssertConverges("ann");
        Assert.Equal(1, cluster.ResetsOf(ResetCause.ClustersMerged) + cluster.ResetsOf(ResetCause.ReporterLost));
    }

    [Fact]
    public void Without_faults_a_join_reaches_the_receiver_within_100_ms()
    {
        var cluster = new ReportingScenario(nodes: 3);

        // This call advances the time by 100 ms.
        cluster.Join(0, "ann");

        Assert.Equal(Rooms, cluster.OnlineAtReceiver.Count());
    }

    [Fact]
    public void Node_that_joins_causes_no_extra_events()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 2);
        cluster.Join(0, "ann");
        cluster.Join(1, "bob");
        cluster.Leave(1, "bob");
        cluster.Pass(seconds: 1);

        cluster.Start(2);
        cluster.Leave(0, "ann");
        cluster.Join(2, "bob");

        cluster.AssertConverges("bob");
        Assert.Equal(5 * Rooms, cluster.DistinctEvents);
    }

    [Fact]
    public void Node_that_stops_causes_no_extra_events_and_repeats_only_recent_ones()
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(1, "bob");
        cluster.Leave(1, "bob");
        cluster.Pass(seconds: 8);
        cluster.Join(0, "ann");
        cluster.Join(2, "bob");
        cluster.Leave(2, "bob");

        cluster.Stop(0);
        cluster.Join(1, "ann");

        cluster.AssertConverges("ann");
        Assert.Equal(7 * Rooms, cluster.DistinctEvents);
        Assert.Equal(2 * Rooms, cluster.Reports.Count(report => report.Event.Presence is { Key: "bob", Node.Address: "node1:4053" }));
    }

    [Fact]
    public void Changes_during_a_slow_shutdown_are_reported_after_it()
    {
        var cluster = new ReportingScenario(nodes: 2);
        cluster.Join(0, "ann");
        cluster.Stop(0, takes: TimeSpan.FromSeconds(25));

        cluster.Leave(0, "ann");

        cluster.AssertConverges();
        Assert.Equal((2 * Rooms, 0), (cluster.DistinctEvents, cluster.Resets));
    }

    /// <summary>Each node keeps copies of the events that other nodes must send, so that it can repeat them if such a node stops.</summary>
    [Fact]
    public void Graceful_stop_causes_no_reset_if_only_the_copies_of_the_last_seconds_fit_into_memory()
    {
        var cluster = new ReportingScenario(nodes: 2, bytesMax: 32_000);
        for (var user = 0; user < 14; user++)
        {
            cluster.Join(1, "ann");
            cluster.Leave(1, "ann");
            cluster.Pass(seconds: 0.8);
        }

        cluster.Stop(0);

        cluster.AssertConverges();
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void User_who_reloads_during_a_partition_is_online_after_it()
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(1, "bob");
        cluster.Pass(seconds: 15);
        cluster.Isolate(0);
        cluster.Pass(seconds: 18);
        cluster.Join(2, "bob");
        cluster.Leave(1, "bob");
        cluster.Pass(seconds: 2);
        Assert.Empty(cluster.OnlineAtReceiver);

        cluster.Heal(0);

        cluster.AssertConverges("bob");
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void User_who_changes_sides_during_a_partition_is_online_after_it()
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(0, "ann");
        cluster.Isolate(0);
        cluster.Pass(seconds: 1);
        cluster.Join(2, "ann");
        cluster.Leave(0, "ann");
        cluster.Pass(seconds: 19);

        cluster.Heal(0);

        cluster.AssertConverges("ann");
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void Partition_right_after_the_first_reset_causes_no_second_one()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 0);
        for (var slot = 0; slot < 3; slot++)
            cluster.Start(slot);
        cluster.Join(1, "bob");
        cluster.Pass(seconds: 1);
        cluster.Isolate(0);
        cluster.Pass(seconds: 20);

        cluster.Heal(0);

        cluster.AssertConverges("bob");
        Assert.Equal(1, cluster.Resets);
    }

    [Fact]
    public void Node_that_was_paused_until_it_was_down_needs_no_reset()
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(0, "ann");
        cluster[0].Pause();
        for (var round = 0; round < 3; round++)
        {
            cluster.Leave(1, "bob");
            cluster.Join(1, "bob");
            cluster.Pass(seconds: 5);
        }

        cluster[0].Resume();

        cluster.AssertConverges("ann", "bob");
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void Backlog_of_a_crashed_node_is_repeated_under_the_same_ids_and_older_events_are_not()
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(1, "ann");
        cluster.Pass(seconds: 15);
        cluster.Receiver.Health = ReceiverHealth.Down;
        cluster.Join(1, "bob");
        cluster.Pass(seconds: 60);

        cluster[0].End("crash");
        cluster.Receiver.Health = ReceiverHealth.Healthy;

        cluster.AssertConverges("ann", "bob");
        var shared = cluster.Reports.Where(report => !report.Event.HasUniqueId).ToList();
        Assert.Equal(Rooms, shared.Count(report => report.Slot != 0 && report.Event.Presence.Key == "bob"));
        Assert.Equal(Rooms, shared.Count(report => report.Event.Presence.Key == "ann"));
        Assert.Equal(1, cluster.Resets);
    }

    [Fact]
    public void Node_that_crashes_behind_a_partition_causes_one_reset()
    {
        var cluster = new ReportingScenario(nodes: 3);
        cluster.Join(1, "bob");
        cluster.Isolate(0);
        cluster.Join(0, "ann");
        cluster.Pass(seconds: 20);

        cluster[0].End("crash");
        cluster.Heal(0);

        cluster.AssertConverges("bob");
        Assert.Equal(1, cluster.Resets);
    }

    /// <summary>A node's registration tells the other nodes that it sends events to the receiver.</summary>
    [Fact]
    public void Node_that_crashes_before_its_registration_has_arrived_causes_one_reset()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 2);
        cluster.Join(1, "bob");
        cluster.Start(2, isIsolatedAtOnce: true);
        cluster.Join(2, "ann");
        Assert.Contains(cluster.OnlineAtReceiver, name => name.EndsWith("/ann", StringComparison.Ordinal));

        cluster[2].End("crash");
        cluster.Heal(2);

        cluster.AssertConverges("bob");
        Assert.Equal(1, cluster.Resets);
    }

    [Fact]
    public void Users_of_a_crashed_node_go_offline_if_the_only_node_that_knew_it_stops_before_noticing()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 2, refusesConnections: false);
        cluster.Join(1, "bob");
        cluster.Pass(seconds: 15);

        cluster[1].End("power failure");
        cluster.Start(2);
        cluster.Stop(0);

        cluster.AssertConverges();
    }

    [Fact]
    public void Nodes_that_start_together_send_one_reset()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 0);

        cluster.StartAllAtOnce();
        cluster.Join(1, "bob");

        cluster.AssertConverges("bob");
        Assert.Equal((1, Rooms), (cluster.Resets, cluster.DistinctEvents));
    }

    [Fact]
    public void Node_that_stays_silent_for_a_minute_causes_one_reset()
    {
        var cluster = new ReportingScenario(nodes: 3, refusesConnections: false);
        cluster.Join(1, "bob");
        cluster.Isolate(0);
        cluster.Pass(seconds: 20);

        cluster[0].End("power failure");
        cluster.Pass(seconds: 30);

        cluster.AssertConverges("bob");
        Assert.Equal(1, cluster.Resets);
    }

    [Fact]
    public void Rolling_restart_with_a_healthy_receiver_causes_no_reset()
    {
        var cluster = new ReportingScenario(nodes: 2);
        cluster.Join(0, "ann");
        cluster.Replace(0);
        cluster.Join(0, "ann");
        cluster.Replace(1);

        cluster.AssertConverges("ann");
        Assert.Equal(0, cluster.Resets);
    }

    /// <summary>Only the nodes that knew the stopped node keep its users listed for the leave grace.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void User_who_does_not_reconnect_within_a_long_leave_grace_is_reported_as_gone(int replaced)
    {
        var cluster = new ReportingScenario(nodes: 2);
        cluster.Join(0, "ann", leaveGrace: TimeSpan.FromSeconds(20));

        for (var slot = 0; slot < replaced; slot++)
            cluster.Replace(slot);

        cluster.AssertConverges();
        Assert.Equal(0, cluster.Resets);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void Leaves_survive_a_rolling_restart_while_the_receiver_is_down(int secondsBeforeRestart)
    {
        var cluster = new ReportingScenario(nodes: 2);
        cluster.Join(0, "ann");
        cluster.Pass(seconds: 1);
        cluster.Receiver.Health = ReceiverHealth.Down;
        cluster.Leave(0, "ann");
        cluster.Pass(secondsBeforeRestart);

        for (var step = 0; step < 4; step++)
            cluster.Replace(step % 2);
        cluster.Receiver.Health = ReceiverHealth.Healthy;

        cluster.AssertConverges();
    }

    [Fact]
    public void Sessions_that_a_node_reset_while_it_was_alone_are_reopened_when_it_joins()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 2);
        cluster.Join(1, "bob");
        cluster.Isolate(2);
        cluster.Start(2);
        cluster.Pass(seconds: 5);
        Assert.Empty(cluster.OnlineAtReceiver);

        cluster.Heal(2);

        cluster.AssertConverges("bob");
    }

    [Fact]
    public void Reset_that_the_first_node_could_not_deliver_passes_from_node_to_node()
    {
        var cluster = new ReportingScenario(nodes: 3, running: 1);
        cluster.Join(0, "ghost");
        cluster[0].End("crash");
        cluster.Receiver.Health = ReceiverHealth.Down;
        for (var slot = 0; slot < 3; slot++)
            cluster.Start(slot);
        cluster.Join(2, "ann");
        cluster.Pass(seconds: 15);

        cluster[0].End("crash");
        cluster[1].End("crash");
        cluster.Receiver.Health = ReceiverHealth.Healthy;

        cluster.AssertConverges("ann");
    }

    [Fact]
    public void Keys_of_dropped_batches_are_reported_again_without_a_reset()
    {
        var cluster = new ReportingScenario(nodes: 2);
        cluster.Join(0, "ann");
        cluster.Receiver.Health = ReceiverHealth.Rejects;
        cluster.Leave(0, "ann");
        cluster.Join(1, "bob");
        cluster.Pass(seconds: 120);

        cluster.Receiver.Health = ReceiverHealth.Healthy;

        cluster.AssertConverges("bob");
        Assert.Equal(0, cluster.Resets);
    }

    [Fact]
    public void Backlog_stays_within_its_limit_and_the_receiver_ends_up_correct_without_a_reset()
    {
        const int BytesMax = 20_000;
        var cluster = new ReportingScenario(nodes: 2, bytesMax: BytesMax);
        cluster.Join(0, "ann");
        cluster.Receiver.Health = ReceiverHealth.Down;
        for (var round = 0; round < 100; round++)
        {
            cluster.Join(0, $"user {round}");
            cluster.Leave(0, $"user {round}");
        }

        cluster.Leave(0, "ann");
        cluster.Join(1, "bob");
        ReportingCore[] cores = [cluster[0].Reporter!.Core!, cluster[1].Reporter!.Core!];
        Assert.All(cores, core => Assert.InRange(core.BacklogBytes, BytesMax, BytesMax * 1.2));
        Assert.All(cores, core => Assert.InRange(core.RememberedBytes, 1, 2 * BytesMax));
        cluster.Receiver.Health = ReceiverHealth.Healthy;

        cluster.AssertConverges("bob");
        Assert.Equal(0, cluster.Resets);
    }
}
