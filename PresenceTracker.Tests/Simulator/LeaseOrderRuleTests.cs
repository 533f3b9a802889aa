using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Simulator;

/// <summary>The checker of a lease's order, on small histories. Times are in milliseconds.</summary>
public sealed class LeaseOrderRuleTests
{
    private const string Gone = "gone";

    [Fact]
    public void A_lost_write_is_a_violation() => Assert.Equal(["b"], Allowed(Track("a", 0, 1), Track("b", 2, 3)));

    [Fact]
    public void An_end_that_removes_a_later_write_is_a_violation() => Assert.Equal(["b"], Allowed(End(0, 1), Track("b", 2, 3)));

    [Fact]
    public void A_lease_that_outlasts_its_end_is_a_violation() => Assert.Equal([Gone], Allowed(Track("a", 0, 1), End(2, 3)));

    [Fact]
    public void Any_of_several_concurrent_calls_may_win() =>
        Assert.Equal([Gone, "a", "b"], Allowed(Track("a", 0, 5), Track("b", 1, 6), End(4, 7)));

    [Fact]
    public void A_slow_end_must_not_win_over_a_track_that_began_much_later() =>
        Assert.Equal(["b"], Allowed(End(0, 1_000), Track("b", 300, 301)));

    [Fact]
    public void A_failed_call_may_take_effect_or_not()
    {
        Assert.Equal(["a", "b"], Allowed(Track("a", 0, 1), Track("b", 2, 3) with { HasFailed = true }));
        Assert.Equal([Gone, "a"], Allowed(Track("a", 0, 1), End(2, 3) with { HasFailed = true }));
        Assert.Equal([Gone, "a"], Allowed(Track("a", 0, 1) with { HasFailed = true }));
    }

    [Fact]
    public void A_failed_end_must_not_win_over_a_track_that_began_after_its_response() =>
        Assert.Equal(["b"], Allowed(Track("a", 0, 1), End(2, 3) with { HasFailed = true }, Track("b", 4, 5)));

    [Fact]
    public void A_write_without_a_response_may_take_effect_at_any_later_time() =>
        Assert.Equal(["a", "b"], Allowed(Track("a", 0, 1) with { Returned = null }, Track("b", 5_000, 5_001)));

    [Fact]
    public void The_last_duration_decides_whether_the_lease_expires()
    {
        Assert.Equal([Gone], Allowed(Track("a", 0, 1), Track("b", 2, 3) with { IsListed = false }));
        Assert.Equal(["b"], Allowed(Track("a", 0, 1) with { IsListed = false }, Track("b", 2, 3)));
    }

    [Fact]
    public void A_change_of_visibility_keeps_the_meta_and_must_not_be_lost()
    {
        RecordedCall[] calls = [Track("a", 0, 1), Call(2, 3) with { IsInvisible = true }];

        Assert.Null(LeaseOrderRule.FindViolation(calls, [new("a", IsInvisible: true)]));
        Assert.Contains("visibility", LeaseOrderRule.FindViolation(calls, [new("a", IsInvisible: false)]), StringComparison.Ordinal);
    }

    [Fact]
    public void A_lease_that_is_listed_twice_is_a_violation() =>
        Assert.NotNull(LeaseOrderRule.FindViolation([Track("a", 0, 5), Track("b", 0, 5)], [new("a", false), new("b", false)]));

    [Theory]
    [InlineData(9, false)]
    [InlineData(10, true)]
    public void Calls_within_the_clock_error_count_as_concurrent(int clockError, bool isAllowed)
    {
        RecordedCall[] calls = [Track("a", 0, 1), Track("b", 11, 12)];

        Assert.Equal(isAllowed, LeaseOrderRule.FindViolation(calls, [new("a", false)], TimeSpan.FromMilliseconds(clockError)) is null);
    }

    private static IEnumerable<string> Allowed(params RecordedCall[] calls) =>
        ((string[])[Gone, "a", "b"]).Where(shown => LeaseOrderRule.FindViolation(calls, shown == Gone ? [] : [new(shown, false)]) is null);

    private static RecordedCall Call(int began, int returned) =>
        new("call", TimeSpan.FromMilliseconds(began), TimeSpan.FromMilliseconds(returned));

    private static RecordedCall Track(string meta, int began, int returned) =>
        Call(began, returned) with
        {
            IsListed = true,
            Meta = meta,
            IsInvisible = false,
        };

    private static RecordedCall End(int began, int returned) => Call(began, returned) with { IsListed = false, IsEnd = true };
}
