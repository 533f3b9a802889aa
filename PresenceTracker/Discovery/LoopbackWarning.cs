using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Discovery;

/// <summary>
/// Warns once if a node that advertises a loopback address deals with other machines, where that address refers to a different node. Used
/// by a single actor.
/// </summary>
/// <param name="self">The host and port that the node advertises.</param>
internal sealed class LoopbackWarning(ILogger log, string self)
{
    private bool _shouldWarn = Contradictions.IsLoopback(NodeAddress.HostOf(self));

    /// <param name="addresses">Discovered node addresses, with or without a port.</param>
    public void WarnIfRemote(IEnumerable<string> addresses)
    {
        if (_shouldWarn && Contradictions.FirstRemoteAddress(addresses) is { } other)
            Warn($"Discovered a node at {other}");
    }

    /// <param name="situation">The start of the warning, which explains why other machines are involved.</param>
    public void Warn(string situation)
    {
        if (!_shouldWarn)
            return;

        _shouldWarn = false;
        log.LoopbackAdvertised(situation, self, PresenceConfig.PublicHost);
    }
}
