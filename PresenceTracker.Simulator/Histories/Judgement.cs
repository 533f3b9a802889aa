namespace PresenceTracker.Simulator.Histories;

/// <summary>The result of checking a history against all rules.</summary>
/// <param name="Lost">The result of <see cref="LostRule"/>.</param>
/// <param name="Ghosts">The result of <see cref="GhostRule"/>.</param>
/// <param name="Breaches">The violations of all rules, and the errors that clients detected.</param>
internal sealed record Judgement(Verdict Lost, Verdict Ghosts, IReadOnlyList<Breach> Breaches)
{
    // Summed over all keys and nodes. A run that checks less proves nothing.
    private static readonly TimeSpan JudgedMin = TimeSpan.FromMinutes(1);

    /// <param name="end">When recording stopped.</param>
    public static Judgement Of(History history, TimeSpan end)
    {
        var (lost, ghosts) = (LostRule.Judge(history, end), GhostRule.Judge(history, end));
        return new Judgement(
            lost,
            ghosts,
            [
                .. Of(nameof(History), history.Faults),
                .. Of(nameof(GhostRule), ghosts.Breaches),
                .. Of(nameof(LostRule), lost.Breaches),
                .. Of(nameof(ListRule), ListRule.Breaches(history, end)),
                .. Of(nameof(RefusalRule), RefusalRule.Breaches(history)),
                .. Of(nameof(LostRule), TooLittle("for which a node had to list a key", lost)),
                .. Of(nameof(GhostRule), TooLittle("for which a node must not list an ended presence", ghosts)),
            ]
        );
    }

    private static IEnumerable<Breach> Of(string rule, IEnumerable<string> breaches) => breaches.Select(what => new Breach(rule, what));

    private static IEnumerable<string> TooLittle(string what, Verdict verdict) =>
        verdict.Judged < JudgedMin ? [$"only {verdict.Judged} of the time {what} could be checked; the minimum is {JudgedMin}"] : [];
}

/// <summary>The result of one rule.</summary>
/// <param name="Required">The time for which the rule applied, summed over all keys and nodes.</param>
/// <param name="Judged">The part of that time that was not exempt because of a fault.</param>
internal sealed record Verdict(IReadOnlyList<string> Breaches, TimeSpan Required, TimeSpan Judged)
{
    public double Share => Required > TimeSpan.Zero ? Judged / Required : 0;
}

internal sealed record Breach(string Rule, string What)
{
    public override string ToString() => $"{Rule}: {What}";
}
