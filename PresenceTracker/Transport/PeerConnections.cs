using Akka.Remote;
using PresenceTracker.Configuration;

namespace PresenceTracker.Transport;

/// <summary>
/// Reconnects to a peer when the connection no longer delivers in one direction, and leaves all other connections alone.
/// It does so only in actor systems that we configure. In other systems, connections carry system messages, such as those of death-watch.
/// Disconnecting resets their sequence numbers on one side only, and Akka.Remote then quarantines the other side for good.
/// </summary>
internal sealed class PeerConnections(ExtendedActorSystem system, RemotePeers peers, string self, int peersMax)
{
    private readonly SilentPeers _silent = new(self, peersMax);
    private readonly bool _canDisconnect = PresenceConfig.RefusesSystemMessages(system.Settings.Config);

    public void OnReceived(string address, MembershipMessage message) => _silent.OnReceived(address, message);

    /// <summary>Call this just before sending the message.</summary>
    public void OnSending(string address, MembershipMessage message)
    {
        if (_canDisconnect && _silent.OnSending(address, message, system.Scheduler.MonotonicClock))
            Reconnect(address);
    }

    /// <summary>
    /// Akka.Remote can leave a connection permanently dead in one direction. This happens when two nodes connect to each other at once
    /// and one attempt times out: that node then writes to the inbound connection, which its peer has already stopped reading. A
    /// quarantine without a UID only closes the connection.
    /// </summary>
    private void Reconnect(string address)
    {
        if (system.Provider is IRemoteActorRefProvider remoting)
            remoting.Quarantine(peers.Find(address).Path.Address, uid: null);
    }
}

/// <summary>
/// Tracks the nodes that do not answer repeated handshakes or probes, and so may need a new connection. Only an answer proves that a
/// connection works in both directions: a node that this node cannot reach keeps sending handshakes, and gets no answer either.
/// </summary>
/// <param name="self">The address of this node.</param>
/// <param name="peersMax">The maximum number of silent nodes to remember.</param>
internal sealed class SilentPeers(string self, int peersMax)
{
    private const int RequestsMin = 5;

    // Within this time Akka.Remote notices a broken connection and closes it.
    private static readonly TimeSpan SilenceMin = TimeSpan.FromSeconds(5);

    // Both ends notice a half-dead connection. One waits this much longer, so that they do not reconnect simultaneously again.
    private static readonly TimeSpan TieBreakDelay = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan SilenceMax = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, Silence> _silent = new(StringComparer.Ordinal);

    public void OnReceived(string address, MembershipMessage message)
    {
        if (
            message
            is MembershipMessage.Ack
                or MembershipMessage.Nack
                or MembershipMessage.Welcome
                or MembershipMessage.Refused
                or MembershipMessage.RemovalNotice
        )
        {
            _silent.Remove(address);
        }
    }

    /// <returns>
    /// Whether the node has been silent so long that we should reconnect. The wait doubles after each attempt, up to a limit.
    /// </returns>
    public bool OnSending(string address, MembershipMessage message, TimeSpan now)
    {
        if (message is not (MembershipMessage.Hello or MembershipMessage.Ping))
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
