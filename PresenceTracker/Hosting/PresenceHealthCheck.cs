using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace PresenceTracker.Hosting;

/// <summary>
/// Healthy once the node has joined its cluster and synchronized. Degraded while Akka.Remote has quarantined a peer, because this node
/// still serves requests but its lists may be incomplete.
/// </summary>
internal sealed class PresenceHealthCheck(Tracker tracker) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (tracker.WhyNotReady is { } reason)
        {
            return Task.FromResult(new HealthCheckResult(context.Registration.FailureStatus, reason));
        }

        var quarantined = string.Join(", ", tracker.Nodes.Where(node => node.IsQuarantined).Select(node => node.Node.Address));
        return Task.FromResult(
            quarantined.Length == 0
                ? HealthCheckResult.Healthy()
                : HealthCheckResult.Degraded($"Akka.Remote has quarantined {quarantined}. Restart this node or the quarantined node.")
        );
    }
}
