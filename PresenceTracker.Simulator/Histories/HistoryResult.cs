namespace PresenceTracker.Simulator.Histories;

/// <summary>The result of checking a history against all rules.</summary>
/// <param name="Lost">The result of <see cref="LostRule"/>.</param>
/// <param name="Ghosts">The result of <see cref="GhostRule"/>.</param>
/// <param name="Violations">The violations of all rules, and the errors that clients detected.</param>
internal sealed record HistoryResult(RuleResult Lost, RuleResult Ghosts, IReadOnlyList<RuleViolation> Violations)
{
    // Summed over all keys and nodes. A run that checks less proves nothing.
    private static readonly TimeSpan CheckedTimeMin = TimeSpan.FromMinutes(1);

    /// <param name="end">When recording stopped.</param>
    public static HistoryResult Of(History history, TimeSpan end)
    {
        var (lost, ghosts) = (LostRule.Check(history, end), GhostRule.Check(history, end));
        return new HistoryResult(
            lost,
            ghosts,
            [
                .. Of(nameof(History), history.Errors),
                .. Of(nameof(GhostRule), ghosts.Violations),
                .. Of(nameof(LostRule), lost.Violations),
                .. Of(nameof(ListRule), ListRule.Violations(history, end)),
                .. Of(nameof(RefusalRule), RefusalRule.Violations(history)),
                .. Of(nameof(LostRule), RequireCoverage("for which a node had to list a key", lost)),
                .. Of(nameof(GhostRule), RequireCoverage("for which a node must not list an ended presence", ghosts)),
            ]
        );
    }

    private static IEnumerable<RuleViolation> Of(string rule, IEnumerable<string> violations) =>
        violations.Select(what => new RuleViolation(rule, what));

    private static IEnumerable<string> RequireCoverage(string what, RuleResult verdict) =>
        verdict.Checked < CheckedTimeMin
            ? [$"only {verdict.Checked} of the time {what} could be checked; the minimum is {CheckedTimeMin}"]
            : [];
}

/// <summary>The result of one rule.</summary>
/// <param name="Required">The time for which the rule applied, summed over all keys and nodes.</param>
/// <param name="Checked">The part of that time that was not exempt because of a fault.</param>
internal sealed record RuleResult(IReadOnlyList<string> Violations, TimeSpan Required, TimeSpan Checked)
{
    public double CheckedFraction => Required > TimeSpan.Zero ? Checked / Required : 0;
}

internal sealed record RuleViolation(string Rule, string Details)
{
    public override string ToString() => $"{Rule}: {Details}";
}
