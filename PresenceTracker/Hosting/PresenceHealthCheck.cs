using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace PresenceTracker.Hosting;

/// <summary>
/// Healthy once the node has joined its cluster and synchronized. Degraded while Akka.Remote has quarantined a peer, because this node
/// still serves requests but its lists may be incomplete. Also degraded while the store, the transport or a handler is failing, and
/// under overload, which must not take all nodes out of a load balancer together.
/// </summary>
internal sealed class PresenceHealthCheck(Tracker tracker) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(Check(tracker, context.Registration.FailureStatus));

    public static HealthCheckResult Check(Tracker tracker, HealthStatus failureStatus)
    {
        var cause = tracker.TransportFailure is { } failure ? $" {failure}" : "";
        if (tracker.ExplainNotReady(namesPeers: true) is { } reason)
            return new HealthCheckResult(failureStatus, reason + cause);

        List<string> problems = [];
        var quarantined = string.Join(", ", tracker.Nodes.Where(node => node.IsQuarantined).Select(node => node.Node.Address));
        if (quarantined.Length > 0)
            problems.Add($"Akka.Remote has quarantined {quarantined}. Restart this node or the quarantined node.");
        if (tracker.IsTransportFailing)
            problems.Add($"The node has lost its connection to {tracker.Settings.Transport!.Name}, so it cannot reach other nodes.{cause}");
        if (tracker.IsStoreFailing)
            problems.Add("The store for bans and last-seen times is failing. The node's log has the cause.");
        foreach (var handler in tracker.HandlerOutages.Names)
            problems.Add($"The event handler {handler} is failing. The node's log has the cause.");
        if (tracker.Load.Latest.IsSlow)
            problems.Add("The node is overloaded: work keeps waiting for the thread pool.");
        if (tracker.Load.Latest.IsFull)
            problems.Add("The node is overloaded: its heap is nearly full.");
        return problems.Count == 0 ? HealthCheckResult.Healthy() : HealthCheckResult.Degraded(string.Join(' ', problems));
    }
}
