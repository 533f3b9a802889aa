using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Simulation;

/// <summary>A node may reject clients only if an injected fault explains it.</summary>
public sealed class RefusalRuleTests
{
    private readonly History _history = new();

    [Fact]
    public void Ended_stream_and_rejected_write_without_a_fault_are_violations()
    {
        Refuse(isOfStream: true);
        Refuse(isOfStream: false);
        Disturb(DisturbanceKind.Suspend, 1, null, from: 60, to: 65);

        Assert.Equal(2, RefusalRule.Breaches(_history).Count());
    }

    [Theory]
    [InlineData(DisturbanceKind.KillAndRestart, 1, null, true)]
    [InlineData(DisturbanceKind.Suspend, 1, null, true)]
    [InlineData(DisturbanceKind.CutOff, 1, null, false)]
    [InlineData(DisturbanceKind.CutByReset, 1, 2, false)]
    [InlineData(DisturbanceKind.KillAndRestart, 2, null, false)]
    public void Stream_may_end_only_if_its_own_node_is_stopped_or_paused(DisturbanceKind kind, int node, int? other, bool isExcused)
    {
        Refuse(isOfStream: true);
        Disturb(kind, node, other, from: 45, to: 48);

        Assert.Equal(isExcused, !RefusalRule.Breaches(_history).Any());
    }

    [Theory]
    [InlineData(DisturbanceKind.CutOff, 2, 36, 48)]
    [InlineData(DisturbanceKind.KillAndRestart, 2, 36, 38)]
    public void Write_may_be_rejected_while_another_node_is_isolated_or_its_crash_is_undetected(
        DisturbanceKind kind,
        int node,
        double from,
        double to
    )
    {
        Refuse(isOfStream: false);
        Disturb(kind, node, null, from, to);

        Assert.Empty(RefusalRule.Breaches(_history));
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private void Refuse(bool isOfStream) => _history.Add(new Refusal(1, isOfStream, new Span(At(50), At(50.1)), "no"));

    private void Disturb(DisturbanceKind kind, int node, int? other, double from, double to) =>
        _history.Add(new Disturbance(kind, node, other, new Span(At(from), At(to))));
}
