namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// A node that nothing was done to ends and refuses no event stream. A write may be refused because of what was done to any node or link,
/// for it may need the answer of whoever holds the lease, and nobody but the nodes knows who that is.
/// </summary>
internal static class RefusalRule
{
    public static IEnumerable<string> Breaches(History history) =>
        history
            .Refusals.Where(refusal => !history.Disturbances.Any(one => Excuses(one, refusal)))
            .Select(refusal =>
                $"node {refusal.Node} {(refusal.IsOfStream ? "has ended or refused an event stream" : "has refused a write again")} "
                + $"at {refusal.Span}, although no injected fault explains it: {refusal.Text}"
            );

    private static bool Excuses(Disturbance disturbance, Refusal refusal) =>
        refusal.IsOfStream
            ? disturbance.Node == refusal.Node && HasStopped(disturbance) && disturbance.Shows.Meets(refusal.Span)
            : disturbance.Lingers.Meets(refusal.Span);

    // What is done to its links to other nodes does not concern its clients.
    private static bool HasStopped(Disturbance disturbance) =>
        disturbance.GoneBy is not null || disturbance.Kind == DisturbanceKind.Suspend;
}

/// <summary>A node did not do what it was asked for, or what it had begun.</summary>
/// <param name="IsOfStream">
/// It ended an event stream, or did not begin one. If not, it answered a write with 503, and the same write was answered so just before.
/// </param>
/// <param name="Text">What it said, or what the client made of it.</param>
internal sealed record Refusal(int Node, bool IsOfStream, Span Span, string Text);
