using System.Net.WebSockets;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A Host that compresses WebSockets, with the heap that .NET allows in a container of 512 MB.</summary>
public sealed class CompressionMemoryTests(ITestOutputHelper output) : IDisposable
{
    private const int Clients = 1_500;
    private const int CompressedMax = 163;

    private readonly ConcurrentQueue<WebSocket> _sockets = new();

    public void Dispose() => Disconnect();

    [Fact]
    public async Task Clients_over_the_budget_connect_without_compression_until_others_have_left()
    {
        await using var host = await HostProcess.StartAsync(
            new HostProcessOptions("--hub-compress-websockets") { HeapBytesMax = 384 << 20 }
        );

        // Clients that do not offer compression use none of the budget.
        Assert.Equal(0, await CountCompressedAsync(host, 20, offersCompression: false));
        var compressed = await CountCompressedAsync(host, Clients);

        Figures.Print(output, $"{compressed} of {Clients} clients are compressed, and the process has {host.WorkingSetBytes() >> 20} MiB");
        Assert.InRange(host.WorkingSetBytes(), 0, 450L << 20);
        Assert.Equal(CompressedMax, compressed);
        Assert.Single(host.Log.Split('\n'), line => line.Contains("without compression", StringComparison.Ordinal));

        Disconnect();
        compressed = 0;
        await Eventually.HoldsAsync("the whole budget to be available again", Expect.WaitTimeout, async () =>
            (compressed += await CountCompressedAsync(host, 50)) == CompressedMax ? null : $"{compressed} compressed"
        );
    }

    private void Disconnect()
    {
        while (_sockets.TryDequeue(out var socket))
            socket.Dispose();
    }

    // The hub and the Phoenix socket share the budget. The server allocates its buffers with the first message.
    private async Task<int> CountCompressedAsync(HostProcess host, int clients, bool offersCompression = true)
    {
        var compressed = 0;
        await Parallel.ForAsync(0, clients, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (number, token) =>
        {
            var (path, request) =
                number % 2 == 0
                    ? ("hubs/presence", """{"protocol":"json","version":1}""" + '\u001e')
                    : ("socket/websocket?vsn=2.0.0", """[null,"1","phoenix","heartbeat",{}]""");
            var socket = await SocketClient.OpenAsync(new Uri($"ws://{host.Url.Authority}/{path}"), handler: null, options =>
                (options.DangerousDeflateOptions, options.CollectHttpResponseDetails) = (offersCompression ? new() : null, true)
            );
            _sockets.Enqueue(socket);
            await socket.SendAsync(Encoding.UTF8.GetBytes(request), WebSocketMessageType.Text, endOfMessage: true, token).InTime();
            Assert.Equal(WebSocketMessageType.Text, (await socket.ReceiveAsync(new byte[256], token).InTime()).MessageType);
            if (((ClientWebSocket)socket).HttpResponseHeaders!.ContainsKey("Sec-WebSocket-Extensions"))
                Interlocked.Increment(ref compressed);
        });
        return compressed;
    }
}
