using PresenceTracker.Simulator.Faults;

namespace PresenceTracker.Tests.Protocol.Reporting;

/// <summary>What readers and a webhook receive when node 2 of three simulated nodes returns. Ann and Eve are on that node.</summary>
public sealed class ReturningNodeTests
{
    private static readonly Meta Kilobyte = Meta.TryParse($$"""{"text":"{{new string('x', 1_000)}}"}""", out _)!;

    private readonly ReportingScenario _cluster = new(nodes: 3);

    public ReturningNodeTests()
    {
        _cluster.Join(2, "ann");
        _cluster.Join(2, "eve", leaveGrace: TimeSpan.FromSeconds(3));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void User_who_left_or_turned_invisible_does_not_join_when_a_slow_link_heals(bool turnsInvisible)
    {
        Partition();
        var added = Enumerable.Range(0, 300 / ReportingScenario.Rooms).Select(user => $"user {user}").ToList();
        added.ForEach(key => _cluster.Join(2, key, meta: Kilobyte));
        if (turnsInvisible)
            _cluster.Write(2, "eve", id => new WriteOperation.SetInvisible(id, _cluster[2].NextRef(), IsInvisible: true, Since: 0));
        else
            _cluster.Leave(2, "eve");

        _cluster.Throttle(2, bytesPerSecond: 100_000);
        _cluster.Heal(2);

        AssertOnlyTheseJoin(["ann", .. added]);
    }

    [Fact]
    public void Node_that_writes_faster_than_its_link_can_carry_is_shown_again()
    {
        Partition();
        _cluster.Throttle(2, bytesPerSecond: 100_000);
        _cluster.Heal(2);
        _cluster.JoinedKeys.Clear();

        for (var user = 0; user < 100 && !_cluster.JoinedKeys.Contains("ann"); user++)
            _cluster.Join(2, $"user {user}", meta: Kilobyte);

        Assert.Contains("ann", _cluster.JoinedKeys);
    }

    [Fact]
    public void Node_that_is_reachable_only_through_another_is_shown_again()
    {
        Partition();
        _cluster.Leave(2, "eve");

        _cluster.Network.Unblock(1, 2, FaultKind.Partition);
        _cluster.Network.Unblock(2, 1, FaultKind.Partition);

        AssertOnlyTheseJoin(["ann"]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0.5)]
    public void Users_who_left_during_a_pause_do_not_join_when_the_node_resumes(double secondsUntilDisconnect)
    {
        _cluster.Join(0, "bob");
        _cluster[2].Pause();
        _cluster.Join(0, "carol");
        _cluster.Pass(seconds: 20);
        _cluster.Leave(0, "bob");
        _cluster.Leave(0, "carol");
        _cluster.Pass(seconds: 25);

        // The node finds Eve's connection closed only after it has resumed.
        AssertOnlyTheseJoin(["ann"], () =>
        {
            _cluster[2].Resume();
            _cluster.Pass(secondsUntilDisconnect);
            _cluster.Write(2, "eve", id => new WriteOperation.Disconnect(id));
        });
    }

    [Fact]
    public void Node_stays_hidden_after_a_pause_while_it_keeps_finding_closed_connections()
    {
        string[] others = [.. Enumerable.Range(0, 30).Select(user => $"user {user}")];
        Array.ForEach(others, key => _cluster.Join(2, key, leaveGrace: TimeSpan.FromSeconds(3)));
        _cluster[2].Pause();
        _cluster.Pass(seconds: 20);

        // Each write takes 100 ms.
        AssertOnlyTheseJoin(["ann"], () =>
        {
            _cluster[2].Resume();
            foreach (var key in others.Append("eve"))
                _cluster.Write(2, key, id => new WriteOperation.Disconnect(id));
        });
    }

    [Fact]
    public void Node_that_started_during_the_partition_does_not_get_a_stale_copy_from_its_peer()
    {
        Partition();
        _cluster.Leave(2, "eve");
        _cluster.Replace(0);
        _cluster.Network.ExtraDelay = (from, _, envelope) => TimeSpan.FromSeconds(from == 2 && envelope.To == Part.Heartbeat ? 0.4 : 0);

        _cluster.Heal(2);

        AssertOnlyTheseJoin(["ann"]);
    }

    private void Partition()
    {
        _cluster.Isolate(2);
        _cluster.Pass(seconds: 20);
        Assert.Empty(_cluster[0].Reporter!.Listed);
    }

    private void AssertOnlyTheseJoin(string[] keys, Action? recover = null)
    {
        _cluster.JoinedKeys.Clear();
        _cluster.Reports.Clear();
        recover?.Invoke();
        _cluster.AssertConverges(keys);

        string[] departed = ["eve", "bob", "carol"];
        var reportedJoins = _cluster.Reports.Where(report => !report.Event.IsLeave).Select(report => report.Event.Presence.Key);
        Assert.Empty(_cluster.JoinedKeys.Intersect(departed));
        Assert.Empty(reportedJoins.Except(keys));
    }
}
