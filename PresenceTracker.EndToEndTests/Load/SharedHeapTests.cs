using System.Net.WebSockets;
using PresenceTracker.Handlers;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>An application in a small container with two CPUs, whose heap also holds data of its own.</summary>
public sealed class SharedHeapTests(ITestOutputHelper output) : WebServerTest
{
    [Theory]
    [InlineData(0, false, 4_000)]
    [InlineData(0, true, 3_000)]
    [InlineData(30, false, 300)]
    [InlineData(30, true, 300)]
    [InlineData(60, false, 300)]
    [InlineData(60, true, 300)]
    public async Task A_node_of_256_MB_admits_clients_beside_a_cache_and_survives_12000_attempts(
        int cachePercent,
        bool usesServerGC,
        int clientsMin
    )
    {
        var (program, url) = await StartAsync(megabytes: 256, cachePercent, usesServerGC, "--Presence:NodePort=0");
        var clients = new ConcurrentQueue<RawHubSocket>();
        try
        {
            clients.Enqueue(await RawHubSocket.ConnectAsync(new(url, "/chat")));
            await Parallel.ForAsync(0, 12_000, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (number, _) =>
            {
                try
                {
                    var client = await RawHubSocket.ConnectAsync(new(url, "/hubs/presence"));
                    clients.Enqueue(client);
                    await client.InvokeAsync("Join", $"room-{number / 10}", $"u{number}", null);
                    await client.ReadAsync();
                }
                catch (WebSocketException rejection)
                {
                    Assert.True(rejection.Message.Contains("503", StringComparison.Ordinal), $"{rejection.Message}\n{program.Log}");
                }
            });

            output.WriteLine($"[figure] admitted {clients.Count} clients with a cache of {cachePercent}%, server GC: {usesServerGC}");
            Assert.InRange(clients.Count, clientsMin, 11_000);
            await AssertServesAsync(program, new(url, "/page"));
        }
        finally
        {
            while (clients.TryDequeue(out var client))
                client.Dispose();
        }
    }

    [Fact]
    public async Task A_node_of_512_MB_delivers_1500_backplane_messages_of_20_KB_that_are_sent_together()
    {
        var port = FreePorts.Take();
        var (sender, url) = await StartAsync(512, cachePercent: 0, usesServerGC: true, $"--Presence:NodePort={port}");
        var peer = await StartAsync(
            512,
            cachePercent: 0,
            usesServerGC: true,
            "--Presence:NodePort=0",
            $"--Presence:Seeds=127.0.0.1:{port}"
        );
        await using var client = new HubConnectionBuilder().WithUrl(new Uri(peer.Url, "/chat")).Build();
        var received = 0;
        client.On("said", (string _) =>
        {
            Interlocked.Increment(ref received);
        });
        await client.StartAsync().InTime();

        // The server answers a call only after it has registered the connection.
        await Assert.ThrowsAsync<HubException>(() => client.InvokeAsync("Unknown"));
        await AssertServesAsync(sender, new(url, "/burst"));

        await Expect.UntilAsync(() => Volatile.Read(ref received) == 1_500, "all messages");
    }

    [Theory]
    [InlineData(PresenceHandlerScope.EveryNode)]
    [InlineData(PresenceHandlerScope.OneNode)]
    public async Task A_heap_of_192_MB_survives_an_outage_of_a_handler_which_then_gets_the_true_list(PresenceHandlerScope scope)
    {
        var assembly = typeof(HandlerOutageProgram).Assembly.Location;
        string[] command = [$"DOTNET_GCHeapHardLimit={192 << 20:x}", "dotnet", assembly, HandlerOutageProgram.Name, $"{scope}"];

        var printed = await ConsoleProcess.ExecuteAsync(TimeSpan.FromMinutes(3), "env", command);

        output.WriteLine($"[figure] {scope}: {printed.Trim()}");
    }

    private static async Task AssertServesAsync(ConsoleProcess program, Uri url)
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(url);
        Assert.True(
            response.IsSuccessStatusCode && !program.Log.Contains(nameof(OutOfMemoryException), StringComparison.Ordinal),
            program.Log
        );
    }

    private async Task<(ConsoleProcess Program, Uri Url)> StartAsync(
        int megabytes,
        int cachePercent,
        bool usesServerGC,
        params string[] arguments
    )
    {
        string[] variables =
        [
            $"DOTNET_GCHeapHardLimit={(megabytes * 3 / 4) << 20:x}",
            "DOTNET_PROCESSOR_COUNT=2",
            $"DOTNET_gcServer={(usesServerGC ? 1 : 0)}",
        ];
        var assembly = typeof(CachingProgram).Assembly.Location;
        var program = DisposeAfterTest(
            new ConsoleProcess("env", [.. variables, "dotnet", assembly, CachingProgram.Name, $"{cachePercent}", .. arguments])
        );
        return (program, new((await program.PrintsAsync("^http.*")).Value));
    }
}
