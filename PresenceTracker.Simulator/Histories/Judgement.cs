namespace PresenceTracker.Simulator.Histories;

/// <summary>What all rules say of one history.</summary>
/// <param name="Lost">Of the keys that had to be listed.</param>
/// <param name="Ghosts">Of what must not be listed any more.</param>
/// <param name="Breaches">Those of all rules, and what was seen to be wrong at once.</param>
internal sealed record Judgement(Verdict Lost, Verdict Ghosts, IReadOnlyList<Breach> Breaches)
{
    // Over all keys and nodes. With less the run would prove nothing.
    private static readonly TimeSpan JudgedMin = TimeSpan.FromMinutes(1);

    /// <param name="end">When the last of it was recorded.</param>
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

/// <summary>What a rule has found.</summary>
/// <param name="Required">For how long, over all keys and nodes, the rule had to hold.</param>
/// <param name="Judged">The part of it that no fault excuses.</param>
internal sealed record Verdict(IReadOnlyList<string> Breaches, TimeSpan Required, TimeSpan Judged)
{
    public double Share => Required > TimeSpan.Zero ? Judged / Required : 0;
}

/// <summary>Something in a history that a rule forbids.</summary>
internal sealed record Breach(string Rule, string What)
{
    public override string ToString() => $"{Rule}: {What}";
}
