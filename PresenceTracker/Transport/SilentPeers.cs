using static PresenceTracker.Protocol.Membership.MembershipMessage;

namespace PresenceTracker.Transport;

/// <summary>
/// Tracks the nodes that do not answer repeated handshakes or probes, and so may need a new connection. Only an answer proves that a
/// connection works in both directions: a node that this node cannot reach keeps sending handshakes, and gets no answer either.
/// </summary>
/// <param name="self">The address of this node.</param>
/// <param name="peersMax">The maximum number of silent nodes to remember.</param>
internal sealed class SilentPeers(string self, int peersMax)
{
    private const int RequestsMin = 5;

    // Within this time Akka.Remote notices a broken connection and closes it, unless a node has stalled recently.
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(5);

    // Both ends notice a half-dead connection. One waits this much longer, so that they do not reconnect simultaneously again.
    private static readonly TimeSpan TieBreakDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan SilenceMax = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, Silence> _silent = new(StringComparer.Ordinal);

    public void OnReceived(string address, MembershipMessage message)
    {
        if (message is Ack or Nack or Welcome or Refused or RemovalNotice)
        {
            _silent.Remove(address);
        }
    }

    /// <returns>
    /// Whether the node has been silent so long that we should reconnect. The wait doubles after each attempt, up to a limit.
    /// </returns>
    public bool OnSending(string address, MembershipMessage message, TimeSpan now)
    {
        if (message is not (Hello or Ping))
            return false;
        if (!_silent.TryGetValue(address, out var silence))
        {
            if (_silent.Count >= peersMax)
            {
                // Most entries are addresses that are no longer contacted. A node that is still silent is soon added again.
                _silent.Clear();
            }

            var firstWait = string.CompareOrdinal(self, address) < 0 ? SilenceMin : SilenceMin + TieBreakDelay;
            _silent[address] = new Silence(Requests: 1, now, firstWait);
            return false;
        }

        var isDue = silence.Requests >= RequestsMin && now - silence.Since >= silence.WaitTimeout;
        var nextWait = silence.WaitTimeout * 2 < SilenceMax ? silence.WaitTimeout * 2 : SilenceMax;
        _silent[address] = isDue ? new Silence(Requests: 1, now, nextWait) : silence with { Requests = silence.Requests + 1 };
        return isDue;
    }

    /// <param name="Since">When the first unanswered request was sent.</param>
    private readonly record struct Silence(int Requests, TimeSpan Since, TimeSpan WaitTimeout);
}
