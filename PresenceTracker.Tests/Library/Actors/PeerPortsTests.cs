using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Actors;

/// <summary>Messages for a closed port must not reach Akka.Remote, which would log a warning for each connection attempt.</summary>
public sealed class PeerPortsTests : IDisposable
{
    private readonly int _port = FreePorts.Take();
    private readonly PeerPorts _ports = new(new FakeTimeProvider());
    private readonly List<int> _sent = [];
    private TcpListener? _listener;

    private string Address => $"127.0.0.1:{_port}";

    public void Dispose() => _listener?.Dispose();

    [Fact]
    public async Task Messages_are_sent_in_order_once_the_port_is_found_open()
    {
        Listen();

        await SendAsync(0, 1, 2, 3, 4);

        Assert.Equal([0, 1, 2, 3, 4], _sent);
        Assert.True(_ports.IsOpen(Address));
        _ports.Disconnected(Address);
        Assert.False(_ports.IsOpen(Address));
    }

    [Fact]
    public async Task Messages_are_dropped_while_the_port_is_closed()
    {
        await SendAsync(0);
        Assert.Empty(_sent);

        Listen();
        await SendAsync(1);
        Assert.Equal([1], _sent);
    }

    [Fact]
    public async Task A_quarantined_address_gets_no_messages_until_its_process_restarts()
    {
        Listen();
        _ports.Quarantined(Address);
        await SendAsync(0);
        Assert.Empty(_sent);

        _listener!.Stop();
        await SendAsync(1);
        Listen();
        await SendAsync(2);
        Assert.Equal([2], _sent);
    }

    /// <summary>The peer's port may be unreachable from this node even though a connection exists.</summary>
    [Fact]
    public async Task A_received_message_marks_the_peer_as_reachable_unless_it_is_quarantined()
    {
        await SendAsync(0);
        _ports.OnReceived(Address);
        await SendAsync(1, 2);
        Assert.Equal([1, 2], _sent);

        _ports.Disconnected(Address);
        _ports.Quarantined(Address);
        _ports.OnReceived(Address);
        await SendAsync(3);
        Assert.Equal([1, 2], _sent);
    }

    private void Listen()
    {
        _listener = new TcpListener(IPAddress.Loopback, _port);
        _listener.Start();
    }

    private Task SendAsync(params int[] numbers) =>
        Task.WhenAll(numbers.Select(number => _ports.SendAsync(Address, () => _sent.Add(number)))).InTime();
}
