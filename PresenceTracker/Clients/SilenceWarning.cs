using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Clients;

/// <summary>Warns once per outage that no gateway responds. Calls wait indefinitely, so the outage would otherwise go unnoticed.</summary>
internal sealed class SilenceWarning(ILogger log)
{
    // Longer than a normal failover.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);

    private TimeSpan? _since;
    private bool _hasWarned;

    public void Answered() => (_since, _hasWarned) = (null, false);

    /// <param name="now">A monotonic time.</param>
    public void Unanswered(TimeSpan now)
    {
        _since ??= now;
        if (!_hasWarned && now - _since > WaitTimeout)
        {
            _hasWarned = true;
            log.GatewaySilent();
        }
    }
}
