namespace PresenceTracker.Tests.Protocol.Replication;

/// <summary>
/// Tests the log of recent removals, from which peers catch up. The budget limits its memory. A dot is the sequence number of the operation
/// that tracked or last updated a presence.
/// </summary>
public sealed class OperationLogTests
{
    private const int Many = 10_000;

    private readonly LogBudget _budget = new();
    private readonly OperationLog _log;

    public OperationLogTests() => _log = new OperationLog(_budget);

    [Fact]
    public void Budget_matches_the_capacity_and_spare_capacity_stays_within_a_quarter()
    {
        for (var i = 1; i <= Many; i++)
        {
            Append(i);
            AssertBudgeted();
            Assert.InRange(_log.Capacity, _log.Count, _log.Count + (_log.Count / 4) + 1);
        }
    }

    [Fact]
    public void Restarting_the_log_releases_its_memory()
    {
        AppendMany();

        _log.RestartAt(Many);

        Assert.Equal(0, _log.Capacity);
        AssertBudgeted();
        Append(Many + 1);
        Assert.Equal(1, _log.Capacity);
    }

    [Fact]
    public void Dropping_the_older_half_releases_half_of_the_memory()
    {
        AppendMany();

        for (var left = Many / 2; left > 0; left /= 2)
        {
            _log.DropOlderHalf();
            Assert.Equal((left, left), (_log.Count, _log.Capacity));
            AssertBudgeted();
        }

        _log.DropOlderHalf();
        Assert.Equal((0, 0), (_log.Count, _log.Capacity));
        AssertBudgeted();
    }

    [Fact]
    public void Between_returns_the_requested_range_after_each_trim()
    {
        AppendMany();
        for (var first = 1; first <= Many; first = Many - _log.Count + 1)
        {
            Assert.Equal((ulong)first - 1, _log.Start);
            foreach (
                var (from, to, max) in ((int, int, int)[])
                    [
                        (first - 1, Many, Many),
                        (first, first + 1, 9),
                        (first + 300, Many - 1, 700),
                        (Many, Many, 5),
                        (first + 7, Many + 9, 1),
                    ]
            )
            {
                var expected = Enumerable
                    .Range(from + 1, Math.Max(0, Math.Min(to, Many) - from))
                    .Take(max)
                    .Select(sequence => (ulong)sequence);
                Assert.Equal(expected, _log.Between((ulong)from, (ulong)to, max).Select(removal => removal.Sequence));
            }

            _log.DropOlderHalf();
        }

        Assert.Equal((ulong)Many, _log.Start);
        Append(Many + 1);
        Assert.Single(_log.Between(Many, Many + 1, 2));
    }

    [Fact]
    public void Default_log_size_holds_the_documented_number_of_removals()
    {
        for (var i = 1; i <= 43_000; i++)
        {
            Append(i);
        }

        Assert.InRange(_budget.Bytes, 0, new PresenceSetOptions().OperationLogBytesMax);
    }

    [Fact]
    public void Reason_texts_count_against_the_budget_until_they_are_dropped()
    {
        for (var i = 1UL; i <= 100; i++)
        {
            _log.Append(new Removal(i, 0, RemovalCause.Removed) { Text = new string('x', 250) });
        }

        Assert.InRange(_budget.Bytes, 100 * 500, 100 * 700);
        _log.DropOlderHalf();
        Assert.InRange(_budget.Bytes, 50 * 500, 50 * 700);
        _log.RestartAt(100);
        Assert.Equal(0, _budget.Bytes);
    }

    [Fact]
    public void A_removal_keeps_its_dot_its_cause_and_its_text()
    {
        var causes = Enum.GetValues<RemovalCause>();
        var removals = Enumerable
            .Range(0, Many)
            .Select(i =>
            {
                var cause = causes[i % causes.Length];
                return new Removal(ulong.MaxValue - Many + (ulong)i, ulong.MaxValue / (ulong)(i + 2), cause)
                {
                    Text = cause == RemovalCause.Removed ? $"kick {i}" : null,
                };
            })
            .ToList();
        removals.ForEach(_log.Append);

        for (; _log.Count > 0; _log.DropOlderHalf())
        {
            Assert.Equal(removals.TakeLast(_log.Count), _log.Between(_log.Start, ulong.MaxValue, Many));
        }
    }

    private void AppendMany()
    {
        for (var i = 1; i <= Many; i++)
        {
            Append(i);
        }
    }

    private void Append(int sequence) => _log.Append(new Removal((ulong)sequence, 0, RemovalCause.Untracked));

    private void AssertBudgeted() => Assert.Equal((long)_log.Capacity * OperationLog.BytesPerRemoval, _budget.Bytes);
}
