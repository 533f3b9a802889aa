using System.Buffers.Binary;
using System.Net.Sockets;

namespace PresenceTracker.Tests.Library.Wire;

/// <summary>Connections to a real node's port that do not use the Akka.Remote protocol.</summary>
public sealed class NodePortTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    // This node keeps the default handshake timeout, which is what closes a silent connection.
    private readonly WireNode _node = WireNode.WithTrackerConfig(hocon: "");
    private readonly WireNode _peer = WireNode.WithTrackerConfig();

    public static TheoryData<string, byte[]> Garbage =>
        new()
        {
            { "HTTP", Encoding.ASCII.GetBytes("GET / HTTP/1.1\r\nHost: node\r\nConnection: close\r\n\r\n") },
            { "TLS hello", [0x16, 0x03, 0x01, 0x02, 0x00, 0x01, 0x00, 0x01, 0xFC, 0x03, 0x03, .. Bytes(500)] },
            { "random bytes", Bytes(100_000) },
            { "a length beyond any frame", [0xFF, 0xFF, 0xFF, 0x7F, 1, 2, 3] },
            { "a negative length", [0xFF, 0xFF, 0xFF, 0xFF, 1, 2, 3] },
            { "a frame of random bytes", Frame(Bytes(1_000)) },
            { "a frame of no bytes", Frame([]) },
            { "a payload before any handshake", Frame([0x0A, 0x03, 1, 2, 3]) },
        };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _node.DisposeAsync();
        await _peer.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Garbage))]
    public async Task Garbage_closes_only_its_own_connection(string what, byte[] bytes)
    {
        await AssertPeerTrafficWorks();
        using var client = await Connect();
        await client.GetStream().WriteAsync(bytes);
        Assert.True(await IsClosedByTheNode(client), what);
        await AssertPeerTrafficWorks();
    }

    [Fact]
    public async Task An_idle_connection_is_closed()
    {
        using var client = await Connect();
        Assert.True(await IsClosedByTheNode(client));
        await AssertPeerTrafficWorks();
    }

    [Fact]
    public async Task A_connection_that_falls_silent_within_a_frame_is_closed()
    {
        using var client = await Connect();
        await client.GetStream().WriteAsync(Frame(Bytes(1_000)).AsMemory(0, 500));
        Assert.True(await IsClosedByTheNode(client));
        await AssertPeerTrafficWorks();
    }

    [Fact]
    public async Task Many_idle_connections_do_not_block_a_real_peer()
    {
        // Connect one at a time, because a burst would overflow the listen backlog of macOS, which is 128.
        var clients = new TcpClient[200];
        for (var i = 0; i < clients.Length; i++)
            clients[i] = await Connect();

        await AssertPeerTrafficWorks();
        Assert.All(await Task.WhenAll(clients.Select(IsClosedByTheNode)), Assert.True);
        Array.ForEach(clients, client => client.Dispose());
        await AssertPeerTrafficWorks();
    }

    internal static byte[] Bytes(int count)
    {
        var bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }

    private static byte[] Frame(byte[] content)
    {
        var frame = new byte[sizeof(int) + content.Length];
        BinaryPrimitives.WriteInt32LittleEndian(frame, content.Length);
        content.CopyTo(frame.AsSpan(sizeof(int)));
        return frame;
    }

    internal static async Task<bool> IsClosedByTheNode(TcpClient client)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        var buffer = new byte[1_000];
        try
        {
            while (await client.GetStream().ReadAsync(buffer, timeout.Token) > 0)
            {
                // Discard anything that the node sends before it closes the connection.
            }

            return true;
        }
        catch (IOException reset) when (reset.InnerException is SocketException)
        {
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    private async Task<TcpClient> Connect()
    {
        var client = new TcpClient();
        await client.ConnectAsync(_node.Address.Host, _node.Address.Port!.Value);
        return client;
    }

    private async Task AssertPeerTrafficWorks()
    {
        var message = new GossipEnvelope(new NodeId("peer:1", new Incarnation(1, 2)), new GossipMessage.DigestEqual(true));
        _peer.InboxOf(_node).Tell(message);
        Assert.Equal(message, await _node.Received());
        Assert.False(_node.System.WhenTerminated.IsCompleted);
    }
}
