namespace PresenceTracker.Protocol.Gossip;

/// <summary>Estimates a peer's response time, and from that the timeout after which a request is retried.</summary>
/// <remarks>
/// Follows the retransmission timer of TCP (RFC 6298). Deviation: each request and each retry has its own token. So a response that
/// arrives after its timeout is still a valid sample, and the timeout for a slow peer grows with its first late response.
/// </remarks>
internal sealed class RetryTimeout(GossipOptions options)
{
    // Up to 16 pulls (requests for missed changes) may be outstanding, and each is sent up to six times in its one-second timeout.
    private const int PendingMax = 96;

    // The initial and minimum timeout, as a share of the time between gossip rounds. It is many times the round trip of a local network,
    // and short enough for several tries per round. It comes from our simulations of lost messages.
    private const double RoundFraction = 0.1;

    // Half the responses take longer than the average, but few take twice as long as the slowest recent response.
    private const int Margin = 2;

    // A faster response has a weight of 1/8, as in TCP. A slower response replaces the estimate, because retrying too early costs more
    // than retrying too late.
    private const int Smoothing = 8;

    private readonly List<(ulong Token, MonotonicTime At)> _pending = [];
    private TimeSpan _expected;

    /// <summary>Returns the timeout for the next response, after the given number of timeouts in a row.</summary>
    public TimeSpan After(int timeouts)
    {
        var minimum = options.RoundInterval * RoundFraction;
        return Min(Max(minimum, _expected * Margin) * Math.Pow(2, timeouts), GossipOptions.PullTimeout);
    }

    public void OnRequest(ulong token, MonotonicTime now)
    {
        if (_pending.Count == PendingMax)
        {
            _pending.RemoveAt(0);
        }

        _pending.Add((token, now));
    }

    /// <summary>Records that the first part of a response has arrived.</summary>
    public void OnResponse(ulong token, MonotonicTime now)
    {
        var index = _pending.FindIndex(request => request.Token == token);
        if (index < 0)
        {
            return;
        }

        var elapsed = Min(now - _pending[index].At, GossipOptions.PullTimeout);
        _pending.RemoveAt(index);
        _expected = elapsed > _expected ? elapsed : _expected - ((_expected - elapsed) / Smoothing);
    }

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
