namespace PresenceTracker.Simulator.Histories;

/// <summary>Checks that each list that a node returned matches a state of that node's event stream at about the same time.</summary>
internal static class ListRule
{
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(5);

    public static IEnumerable<string> Violations(History history, TimeSpan end)
    {
        foreach (var list in history.Lists)
        {
            var span = new Span(list.Began, list.Ended + Delay);
            var session = history.Sessions.FirstOrDefault(session =>
                session.Node == list.Node && session.Topic == list.Topic && Covers(session.SpanUntil(end), span)
            );
            if (session is null || history.DisturbancesAmong(list.Node).Any(one => one.EffectSpan.Overlaps(span)))
            {
                continue;
            }

            var steps = session.Steps.Zip(session.Steps.Select(step => step.At).Skip(1).Append(end), (step, until) =>
                (Span: new Span(step.At, until), step.Digest)
            );
            if (!steps.Any(step => step.Digest == list.Digest && step.Span.Overlaps(span)))
            {
                yield return $"the list of {list.Topic} on node {list.Node} at {new Span(list.Began, list.Ended)} "
                    + "matches no state of its event stream";
            }
        }
    }

    private static bool Covers(Span whole, Span part) => whole.From <= part.From && part.To <= whole.To;
}

/// <summary>A node's response to a list request.</summary>
/// <param name="Digest">The <see cref="WatchSession.Digest"/> of the listed refs.</param>
internal sealed record ListRead(int Node, string Topic, TimeSpan Began, TimeSpan Ended, ulong Digest);
