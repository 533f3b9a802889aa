using System.Net.Sockets;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Actors;

/// <summary>What is sent where nobody listens is given to nobody, so that Akka.Remote has nothing to warn of.</summary>
public sealed class PeerPortsTests : IDisposable
{
    private readonly int _port = FreePorts.Take();
    private readonly PeerPorts _ports = new();
    private readonly List<int> _sent = [];
    private TcpListener? _listener;

    private string Address => $"127.0.0.1:{_port}";

    public void Dispose() => _listener?.Dispose();

    [Fact]
    public async Task What_is_said_goes_out_in_order_as_soon_as_somebody_is_found_to_listen()
    {
        Listen();

        await SendAsync(0, 1, 2, 3, 4);

        Assert.Equal([0, 1, 2, 3, 4], _sent);
        Assert.True(_ports.IsOpen(Address));
        _ports.Disconnected(Address);
        Assert.False(_ports.IsOpen(Address));
    }

    [Fact]
    public async Task Where_nobody_listens_nothing_goes_out_until_somebody_does()
    {
        await SendAsync(0);
        Assert.Empty(_sent);

        Listen();
        await SendAsync(1);
        Assert.Equal([1], _sent);
    }

    [Fact]
    public async Task A_quarantined_process_is_told_nothing_and_the_next_one_at_its_address_is()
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

    /// <summary>Its port may be one that only others reach.</summary>
    [Fact]
    public async Task A_node_that_speaks_over_a_connection_older_than_the_tracker_is_answered_over_it()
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
