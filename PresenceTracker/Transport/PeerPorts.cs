using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using PresenceTracker.Security;

namespace PresenceTracker.Transport;

/// <summary>
/// Checks that a peer's port is open before a message is sent there. Akka.Remote logs a warning for each failed connection attempt, and a
/// node contacts lost peers about every second, indefinitely. So when there is no connection, this class probes the port first, which logs
/// nothing. Thread-safe.
/// </summary>
/// <param name="tls">Null if the nodes do not use TLS.</param>
internal sealed class PeerPorts(TimeProvider time, HandshakeTrial? tls = null)
{
    // How many messages may wait for a probe. A live node responds within milliseconds, or within a second with TLS.
    private const int WaitingMax = 64;

    // TCP retransmits a lost packet after 1 s. The next contact attempt comes sooner than that. Windows needs longer, because it
    // retries a refused connection for about 2 s, and only a refusal shows that a quarantined process has ended.
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(OperatingSystem.IsWindows() ? 4 : 1);

    // A TLS connection takes three round trips, and a busy machine needs a while for the computation.
    private static readonly TimeSpan TlsTimeout = TimeSpan.FromSeconds(5);

    // How often to retry a quarantined address, in case its process restarted so quickly that no probe found the port closed. Each
    // retry costs two warnings from Akka.Remote.
    private static readonly TimeSpan QuarantineRecheckAfter = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, bool> _open = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Probe> _probes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _quarantined = new(StringComparer.Ordinal);

    public PeerResolver Resolver { get; init; } = PeerResolver.Ipv4;

    /// <summary>Set if the nodes connect through a server instead of ports. It then decides which addresses count as open.</summary>
    public INodeLink? Link { get; init; }

    /// <summary>Receives the unexpected exceptions of connection attempts, which then count as failed.</summary>
    public Action<Exception>? DialFailed { get; set; }

    /// <summary>Whether peers can be probed with this node's transport. False for a custom transport, and without remoting.</summary>
    public bool CanProbe(Address self) =>
        Link is not null || (self.Port is not null && self.Protocol == (tls is null ? "akka.tcp" : "akka.ssl.tcp"));

    public bool IsOpen(string address) => _open.ContainsKey(address);

    /// <summary>Records that a connection with the node exists, whichever side opened it.</summary>
    public void Connected(string address)
    {
        lock (_probes)
        {
            _quarantined.Remove(address);
            Open(address);
        }
    }

    /// <summary>Records that the node has sent a message, perhaps over a connection that is older than the tracker.</summary>
    public void OnReceived(string address)
    {
        // A sender can claim any address, so the set has a limit. Further addresses are probed as usual.
        if (IsOpen(address) || _open.Count >= WireLimits.NodesMax)
            return;

        lock (_probes)
        {
            // A message that a process sent before its quarantine may be read after the quarantine began.
            if (!_quarantined.ContainsKey(address))
                Open(address);
        }
    }

    /// <summary>Records that a connection with the node has ended or could not be opened.</summary>
    public void Disconnected(string address) => _open.TryRemove(address, out _);

    /// <summary>
    /// Records that Akka.Remote drops all messages to and from the process there. Until that process ends, this node only retries rarely.
    /// </summary>
    public void Quarantined(string address)
    {
        lock (_probes)
        {
            _quarantined[address] = time.GetTimestamp();
        }
    }

    /// <summary>Sends the message, in order, once the port is found open. Drops the message otherwise.</summary>
    /// <returns>A task that completes when the message has been sent or dropped.</returns>
    public Task SendAsync(string address, Action send)
    {
        lock (_probes)
        {
            if (IsOpen(address))
            {
                send();
                return Task.CompletedTask;
            }

            if (_probes.TryGetValue(address, out var probe))
            {
                if (probe.Sends.Count < WaitingMax)
                    probe.Sends.Add(send);
                return probe.Completion;
            }

            probe = new Probe([send], Task.Run(() => ProbeAsync(address)));
            _probes[address] = probe;
            return probe.Completion;
        }
    }

    private async Task ProbeAsync(string address)
    {
        var result = await DialAsync(address).ConfigureAwait(false);
        lock (_probes)
        {
            if (result == SocketError.Success && TryPassQuarantine(address))
                Open(address);

            // The port is closed, so any quarantined process there has ended.
            if (result == SocketError.ConnectionRefused)
                _quarantined.Remove(address);
            _probes.Remove(address);
        }
    }

    // Whether messages may be sent: always without a quarantine, and otherwise once per QuarantineRecheckAfter.
    private bool TryPassQuarantine(string address)
    {
        if (!_quarantined.TryGetValue(address, out var since))
            return true;
        if (time.GetElapsedTime(since) < QuarantineRecheckAfter)
            return false;

        _quarantined[address] = time.GetTimestamp();
        return true;
    }

    private void Open(string address)
    {
        if (_probes.Remove(address, out var probe))
            probe.Sends.ForEach(send => send());
        _open[address] = true;
    }

    /// <returns>
    /// Success if the port is open and the TLS handshake, if needed, succeeds. ConnectionRefused if nothing listens on the port.
    /// </returns>
    public async Task<SocketError> DialAsync(string address)
    {
        // Never a refusal, because the server cannot tell a crashed node from one that is reconnecting.
        if (Link is not null)
            return Link.CanReach(address) ? SocketError.Success : SocketError.TimedOut;

        using var timeout = new CancellationTokenSource(tls is null ? ConnectTimeout : TlsTimeout, time);
        try
        {
            // Inside the try block, because this throws if the process is out of handles.
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            var port = int.Parse(address.AsSpan(address.LastIndexOf(':') + 1), CultureInfo.InvariantCulture);
            var host = await Resolver.ResolveAsync(NodeAddress.HostOf(address), timeout.Token).ConfigureAwait(false);
            await socket.ConnectAsync(host, port, timeout.Token).ConfigureAwait(false);
            return tls is null || await tls.SucceedsAsync(socket, address, timeout.Token).ConfigureAwait(false)
                ? SocketError.Success
                : SocketError.ConnectionAborted;
        }
        catch (SocketException unreachable)
        {
            return unreachable.SocketErrorCode;
        }
        catch (Exception unreachable) when (unreachable is OperationCanceledException or ArgumentException)
        {
            return SocketError.TimedOut;
        }
        catch (Exception error)
        {
            // A probe that never completes would block all later messages to the address.
            DialFailed?.Invoke(error);
            return SocketError.SocketError;
        }
    }

    private sealed record Probe(List<Action> Sends, Task Completion);
}
