using System.Net.WebSockets;
using PresenceTracker.Tests.SignalR.Sending;
using ClientTransport = PresenceTracker.Tests.SignalR.Sending.Transport;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>A Host with default options, and the heap that .NET allows in a container of 256 MB.</summary>
public sealed class FullNodeTests(ITestOutputHelper output)
{
    private const int SlowReaders = 20;

    // With several CPUs, the Host uses server GC, which needs a larger reserve.
    [Theory]
    [InlineData(1, 5_000)]
    [InlineData(2, 3_500)]
    public async Task A_full_Host_rejects_newcomers_survives_slow_readers_and_admits_again(int cpus, int clientsMin)
    {
        var variables = new Dictionary<string, string> { ["DOTNET_PROCESSOR_COUNT"] = $"{cpus}" };
        await using var host = await HostProcess.StartAsync(new HostProcessOptions() { HeapBytesMax = 192 << 20, Variables = variables });
        var clients = new ConcurrentQueue<IDisposable>();
        var rejected = 0;
        try
        {
            for (var number = 0; number < SlowReaders; number++)
                clients.Enqueue(await Listener.OpenAsync(host.Url, ClientTransport.Socket, [$"slow-{number}"], hasSmallBuffer: true));
            await Parallel.ForAsync(0, 12_000, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (number, _) =>
            {
                if (rejected < 100 && !await TryJoinAsync(number))
                    Interlocked.Increment(ref rejected);
            });
            output.WriteLine($"[figure] admitted {clients.Count} clients with {cpus} CPUs");
            Assert.InRange(clients.Count, clientsMin, 11_000);

            // More than the whole heap, but less than the limit of each connection.
            var payload = $"\"{new string('x', 500_000)}\"";
            for (var number = 0; number < 25 * SlowReaders; number++)
            {
                using var sent = await host.Http.PostAsync(
                    WebServer.PathOf($"slow-{number % SlowReaders}", "messages"),
                    new StringContent(payload)
                );
                Assert.True(sent.IsSuccessStatusCode, host.Log);
            }

            (await host.Http.GetAsync("/health/ready")).EnsureSuccessStatusCode();
            Disconnect();
            await Eventually.HoldsAsync("room for a client", TimeSpan.FromMinutes(1), async () =>
                await TryJoinAsync(0) ? null : "rejected"
            );
            Assert.False(host.Log.Contains(nameof(OutOfMemoryException), StringComparison.Ordinal), host.Log);
        }
        finally
        {
            Disconnect();
        }

        void Disconnect()
        {
            while (clients.TryDequeue(out var client))
                client.Dispose();
        }

        async Task<bool> TryJoinAsync(int number)
        {
            try
            {
                var client = await RawHubSocket.ConnectAsync(host.Hub);
                clients.Enqueue(client);
                await client.InvokeAsync("Join", $"room-{number / 10}", $"u{number}", null);
                await client.ReadAsync();
                return true;
            }
            catch (WebSocketException rejection)
            {
                Assert.True(rejection.Message.Contains("503", StringComparison.Ordinal), $"{rejection.Message}\n{host.Log}");
                return false;
            }
        }
    }
}
