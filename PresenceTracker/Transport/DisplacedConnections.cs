namespace PresenceTracker.Transport;

/// <summary>
/// Detects open connections that Akka.Remote no longer reads. An inbound connection displaces the peer's older one, which is not read again
/// even if the newer one closes. The peer may still be writing to the older one.
/// </summary>
/// <remarks>
/// Akka.Remote's events name only a connection's direction, and can report one close twice. So this class does not count connections.
/// </remarks>
internal sealed class DisplacedConnections
{
    private readonly HashSet<string> _outbound = new(StringComparer.Ordinal);
    private readonly HashSet<string> _inbound = new(StringComparer.Ordinal);
    private readonly HashSet<string> _displaced = new(StringComparer.Ordinal);

    public void OnOpened(string address, bool isInbound)
    {
        if (!isInbound)
        {
            _outbound.Add(address);
            _displaced.Remove(address);
        }
        else if (!_inbound.Add(address) || _outbound.Contains(address))
        {
            _displaced.Add(address);
        }
    }

    /// <returns>Whether a displaced connection may be the only one that is left.</returns>
    public bool OnClosed(string address, bool isInbound)
    {
        if (isInbound)
        {
            _inbound.Remove(address);
            return _displaced.Contains(address);
        }

        _outbound.Remove(address);
        _displaced.Remove(address);
        return false;
    }

    /// <summary>Records that this node closes all of its connections with the peer.</summary>
    public void OnReconnecting(string address) => _displaced.Remove(address);
}
