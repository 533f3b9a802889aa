using System.Net;
using System.Net.Sockets;
using System.Text;

namespace PresenceTracker.Discovery;

/// <summary>
/// Discovers nodes on a LAN. Each poll multicasts one <see cref="Beacon"/> and returns the recently announced addresses. Datagrams
/// without this cluster's name and token proof are only counted.
/// </summary>
/// <param name="group">The IPv4 multicast group and port.</param>
/// <param name="bindHost">The host that this node listens on. An IPv4 address selects the interface; otherwise routing does.</param>
internal sealed class MulticastDiscovery(
    IPEndPoint group,
    string bindHost,
    string clusterName,
    SharedToken? token,
    DiscoveryContext context
) : IDiscovery
{
    // Twice the peak rate of the largest cluster. Excess datagrams stay in the socket's buffer, or are dropped there.
    private const int DatagramsPerSecondMax = 2_000;

    // Three beacons at the longest discovery interval.
    private static readonly TimeSpan Retention = TimeSpan.FromMinutes(3);

    private readonly IPAddress _interface =
        IPAddress.TryParse(bindHost, out var own) && own.AddressFamily == AddressFamily.InterNetwork ? own : IPAddress.Any;

    private readonly byte[] _clusterNameUtf8 = Encoding.UTF8.GetBytes(clusterName);
    private readonly AnnouncedNodes _announced = new(context.CountMax, Retention, context.Clock);
    private readonly long[] _faults = new long[Enum.GetValues<DiscoveryFaultKind>().Length];
    private readonly CancellationTokenSource _stopping = new();
    private Action _changed = () => { };
    private volatile Socket? _socket;
    private volatile Exception? _receiveError;

    public string Name => $"the multicast group {group}";

    public DiscoverySource Source => DiscoverySource.Multicast;

    public void Begin(Action changed) => _changed = changed;

    /// <summary>
    /// Whether this node accepts beacons without a proof, and sends its own without one. Nodes that require the token then ignore its
    /// beacons, but it finds those nodes through theirs.
    /// </summary>
    public bool AllowsNodesWithoutToken { get; init; }

    public async Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        DiscoveryFault? unreachable = null;
        try
        {
            if (_receiveError is { } receiveError)
            {
                _receiveError = null;
                Leave();
                unreachable = Unreachable(receiveError);
            }

            var socket = _socket ??= Join();

            // Written for each send, because the token can be rotated.
            var beacon = Beacon.Write(clusterName, context.Self, AllowsNodesWithoutToken ? null : token);
            await socket.SendToAsync(beacon, SocketFlags.None, group, cancellation).ConfigureAwait(false);
        }
        catch (SocketException failed)
        {
            // Discard the socket. When the network returns, the group may have to be joined on a different interface.
            Leave();
            unreachable = Unreachable(failed);
        }

        var addresses = _announced.GetAddresses();
        var faults = Enum.GetValues<DiscoveryFaultKind>()
            .Select(kind => new DiscoveryFault(kind, Interlocked.Exchange(ref _faults[(int)kind], 0), Detail: null))
            .Where(fault => fault.Count > 0);

        // Silence does not prove that there are no nodes: they may not have sent a beacon yet.
        return new DiscoveryResult(addresses.IsEmpty ? null : addresses, unreachable is null ? [.. faults] : [unreachable, .. faults]);
    }

    public void Dispose()
    {
        _stopping.Cancel();
        _socket?.Dispose();
        _stopping.Dispose();
    }

    private static DiscoveryFault Unreachable(Exception fault) =>
        new(DiscoveryFaultKind.Unreachable, 1, $"the group is unreachable: {fault.Message}");

    private void Leave() => Interlocked.Exchange(ref _socket, null)?.Dispose();

    private Socket Join()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            // Lets several nodes on one machine share the port. Each receives every datagram.
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            socket.Bind(new IPEndPoint(IPAddress.Any, group.Port));
            socket.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.AddMembership, new MulticastOption(group.Address, _interface));
            socket.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.MulticastInterface, _interface.GetAddressBytes());

            // A TTL of 1 keeps beacons on the local network.
            socket.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.MulticastTimeToLive, 1);
            socket.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.MulticastLoopback, true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        _ = ReceiveLoopAsync(socket, _stopping.Token);
        return socket;
    }

    private async Task ReceiveLoopAsync(Socket socket, CancellationToken cancellation)
    {
        // The extra byte reveals an oversized datagram.
        var buffer = new byte[Beacon.BytesMax + 1];
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), context.Clock);
        try
        {
            while (true)
            {
                var nextSecond = timer.WaitForNextTickAsync(cancellation).AsTask();
                for (var datagrams = 0; datagrams < DatagramsPerSecondMax && !nextSecond.IsCompleted; datagrams++)
                {
                    OnDatagram(buffer.AsSpan(0, await ReceiveAsync(socket, buffer, cancellation).ConfigureAwait(false)));
                }

                await nextSecond.ConfigureAwait(false);
            }
        }
        catch (Exception ended) when (ended is OperationCanceledException or ObjectDisposedException)
        {
            // The node is stopping, or the socket was replaced.
        }
        catch (Exception failed)
        {
            // The next poll reports the error and opens a new socket.
            if (_socket == socket)
                _receiveError = failed;
        }
    }

    private static async ValueTask<int> ReceiveAsync(Socket socket, byte[] buffer, CancellationToken cancellation)
    {
        try
        {
            return await socket.ReceiveAsync(buffer, SocketFlags.None, cancellation).ConfigureAwait(false);
        }
        catch (SocketException tooLong) when (tooLong.SocketErrorCode == SocketError.MessageSize)
        {
            // Windows throws for an oversized datagram. Other systems truncate it to the buffer's length.
            return buffer.Length;
        }
    }

    private void OnDatagram(ReadOnlySpan<byte> datagram)
    {
        var (address, fault) = Beacon.Read(datagram, _clusterNameUtf8, token);
        if (fault == DiscoveryFaultKind.WrongToken && AllowsNodesWithoutToken)
            (address, fault) = Beacon.Read(datagram, _clusterNameUtf8, token: null);
        if (address is not null && address != context.Self)
        {
            var isNew = _announced.Record(address);
            fault = isNew is null ? DiscoveryFaultKind.TooMany : null;
            if (isNew == true)
            {
                _changed();
            }
        }

        if (fault is { } kind)
        {
            Interlocked.Increment(ref _faults[(int)kind]);
        }
    }
}
