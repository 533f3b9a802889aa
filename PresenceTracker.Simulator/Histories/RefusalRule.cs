namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// Checks that a fault explains every rejection. An event stream may fail only if its own node was stopped or paused. A write may fail
/// during any fault, because it may need the lease's holder, which clients do not know.
/// </summary>
internal static class RefusalRule
{
    public static IEnumerable<string> Violations(History history) =>
        history
            .Refusals.Where(refusal => !history.Disturbances.Any(one => Explains(one, refusal)))
            .Select(refusal =>
                $"node {refusal.Node} {(refusal.IsStream ? "has ended or refused an event stream" : "has refused a write again")} "
                + $"at {refusal.Span}, although no injected fault explains it: {refusal.Text}"
            );

    private static bool Explains(Disturbance disturbance, Refusal refusal) =>
        refusal.IsStream
            ? disturbance.Node == refusal.Node && HasStopped(disturbance) && disturbance.EffectSpan.Overlaps(refusal.Span)
            : disturbance.StalePresenceSpan.Overlaps(refusal.Span);

    // A partition between nodes does not affect client connections.
    private static bool HasStopped(Disturbance disturbance) =>
        disturbance.DetectionDeadline is not null || disturbance.Kind == DisturbanceKind.Suspend;
}

/// <summary>A node rejected a request or ended an event stream.</summary>
/// <param name="IsStream">True for an event stream. False for a write that got 503 at least twice in a row.</param>
/// <param name="Text">The node's response, or the client's error.</param>
internal sealed record Refusal(int Node, bool IsStream, Span Span, string Text);
