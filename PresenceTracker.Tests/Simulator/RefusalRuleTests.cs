using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Simulator;

/// <summary>A node may reject clients only if an injected fault explains it.</summary>
public sealed class RefusalRuleTests
{
    private readonly History _history = new();

    [Fact]
    public void Ended_stream_and_rejected_write_without_a_fault_are_violations()
    {
        Refuse(isStream: true);
        Refuse(isStream: false);
        AddFault(DisturbanceKind.Suspend, 1, null, from: 60, to: 65);

        Assert.Equal(2, RefusalRule.Violations(_history).Count());
    }

    [Theory]
    [InlineData(DisturbanceKind.KillAndRestart, 1, null, true)]
    [InlineData(DisturbanceKind.Suspend, 1, null, true)]
    [InlineData(DisturbanceKind.Isolate, 1, null, false)]
    [InlineData(DisturbanceKind.ResetLink, 1, 2, false)]
    [InlineData(DisturbanceKind.KillAndRestart, 2, null, false)]
    public void Stream_may_end_only_if_its_own_node_is_stopped_or_paused(DisturbanceKind kind, int node, int? other, bool isExempt)
    {
        Refuse(isStream: true);
        AddFault(kind, node, other, from: 45, to: 48);

        Assert.Equal(isExempt, !RefusalRule.Violations(_history).Any());
    }

    [Theory]
    [InlineData(DisturbanceKind.Isolate, 2, 36, 48)]
    [InlineData(DisturbanceKind.KillAndRestart, 2, 36, 38)]
    public void Write_may_be_rejected_while_another_node_is_isolated_or_its_crash_is_undetected(
        DisturbanceKind kind,
        int node,
        double from,
        double to
    )
    {
        Refuse(isStream: false);
        AddFault(kind, node, null, from, to);

        Assert.Empty(RefusalRule.Violations(_history));
    }

    private static TimeSpan At(double seconds) => TimeSpan.FromSeconds(seconds);

    private void Refuse(bool isStream) => _history.Add(new Refusal(1, isStream, new Span(At(50), At(50.1)), "no"));

    private void AddFault(DisturbanceKind kind, int node, int? other, double from, double to) =>
        _history.Add(new Disturbance(kind, node, other, new Span(At(from), At(to))));
}
