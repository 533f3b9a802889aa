using System.Net.Sockets;
using System.Text.RegularExpressions;
using PresenceTracker.Tests.Host;
using PresenceTracker.Tests.SignalR.Sending;
using ClientTransport = PresenceTracker.Tests.SignalR.Sending.Transport;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>
/// A Host with a 512 MB heap and default options under each kind of overuse, on each transport. Two clients in another room chat meanwhile
/// and must lose nothing. The long test has ten times as many misbehaving clients.
/// </summary>
public sealed class HeapLimitTests(ITestOutputHelper output)
{
    private const long HeapBytesMax = 512 * 1024 * 1024;
    private const string WellBehavedRoom = "quiet";

    private static readonly ClientTransport[] Transports = Enum.GetValues<ClientTransport>();
    private static readonly ClientTransport[] Senders = [.. Transports.Except([ClientTransport.EventStream])];

    private HostProcess _host = null!;

    [Fact]
    public Task A_Host_survives_overuse() => RunAsync(scale: 1, otherClients: 50);

    [Fact]
    public Task A_Host_survives_tenfold_overuse() => RunAsync(scale: 10, otherClients: 5_000);

    private static async Task<T[]> ManyAsync<T>(int count, Func<int, Task<T>> open)
    {
        var all = new T[count];
        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (n, _) => all[n] = await open(n));
        return all;
    }

    /// <param name="otherClients">The number of recipients of the largest message on each transport other than the hub.</param>
    private async Task RunAsync(int scale, int otherClients)
    {
        await using var webhook = await WebhookBackend.StartAsync();
        var options = new HostProcessOptions(webhook.Arguments) { HeapBytesMax = HeapBytesMax };
        await using var host = _host = await HostProcess.StartAsync(options);
        var lines = Enumerable
            .Range(0, 5_000)
            .Select(n => $$$"""{"topic":"big","key":"u{{{n}}}","meta":{"text":"{{{new string('x', 1_000)}}}"}}""");
        (await host.Http.PostAsync("/api/presences?lease=1h", new StringContent(string.Join('\n', lines)))).EnsureSuccessStatusCode();
        var before = await host.HeapAsync();
        using var stop = new CancellationTokenSource();
        var chat = ChatAsync(stop.Token);

        // The retry backoff alone would take longer than the whole test at scale 1.
        if (scale > 1)
            await PhaseAsync("a webhook outage", () => WebhookOutageAsync(webhook));
        await PhaseAsync("stalled uploads", () => StalledUploadsAsync(100 * scale));
        await PhaseAsync("large lists", () => UnreadListsAsync(100 * scale));
        await PhaseAsync("floods", () => FloodAsync(scale));
        await PhaseAsync("refusals", () => RefusalsAsync(scale));
        await PhaseAsync("bursts", () => BurstAsync(scale));
        foreach (var transport in Transports)
        {
            await PhaseAsync($"1 MiB over {transport}", () =>
                LargestMessageAsync(transport, $"crowd-{transport}", transport == ClientTransport.Hub ? 500 * scale : otherClients)
            );
        }

        await PhaseAsync("1 MiB to Supabase clients", () => LargestMessageAsync(ClientTransport.Socket, "realtime:crowd", otherClients));
        await stop.CancelAsync();
        output.WriteLine($"[figure] the quiet pair exchanged {await chat} messages");
        await Eventually.HoldsAsync("empty queues", TimeSpan.FromSeconds(60), async () =>
            await host.MetricAsync("presence_clients_queued_bytes") is var queued and > 0 ? $"{queued} bytes" : null
        );
        await Eventually.HoldsAsync("the webhook receiver to converge", TimeSpan.FromSeconds(90), () =>
            Task.FromResult(
                webhook.Online.Count(key => Regex.IsMatch(key, "^(big/u|churn/)")) is var online and not 5_000 ? $"{online} keys" : null
            )
        );
        var after = await host.HeapAsync();
        output.WriteLine($"[figure] heap in use: {before.Used / 1e6:0} MB before, {after.Used / 1e6:0} MB after");
        if (scale == 1)
        {
            Assert.InRange(after.Used, 0, before.Used + 100e6);
        }
        else
        {
            // The runtime's array pool gives its buffers back gradually, with each full collection.
            var took = await Eventually.HoldsAsync("the earlier heap size", TimeSpan.FromMinutes(3), async () =>
                (after = await host.HeapAsync()).Used < before.Used + 25e6 ? null : $"{after.Used / 1e6:0} MB"
            );
            output.WriteLine($"[figure] heap in use: {after.Used / 1e6:0} MB after another {took.TotalSeconds:0} s");
        }

        Assert.False(host.Log.Contains("   at ", StringComparison.Ordinal), host.Log);

        async Task PhaseAsync(string name, Func<Task> phase)
        {
            var began = Stopwatch.GetTimestamp();
            var failure = await Record.ExceptionAsync(phase);
            Assert.True(failure is null && !host.HasExited && !chat.IsCompleted, $"{name}: {failure}\n{chat.Exception}\n{host.Log}");
            output.WriteLine(
                $"[figure] {name}: {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s, {host.WorkingSetBytes() / 1e6:0} MB resident"
            );
        }
    }

    private async Task<int> ChatAsync(CancellationToken stop)
    {
        using var ann = await Listener.OpenAsync(_host.Url, ClientTransport.Hub, [WellBehavedRoom], key: "ann");
        using var bob = await Listener.OpenAsync(_host.Url, ClientTransport.Socket, [WellBehavedRoom], key: "bob");
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var count = 0;
        for (; !stop.IsCancellationRequested; count++)
        {
            await (count % 2 == 0 ? ann : bob).SendMessageAsync(WellBehavedRoom, $"#{count}#");
            Assert.True(await ann.ReadUntilAsync($"#{count}#") && await bob.ReadUntilAsync($"#{count}#"));
            await pace.WaitForNextTickAsync(CancellationToken.None);
        }

        return count;
    }

    private async Task LargestMessageAsync(ClientTransport transport, string topic, int count)
    {
        // Each starts to read at once, as a long-polling client must.
        var clients = await ManyAsync(count, async n =>
        {
            var listener = await OpenWhenAdmittedAsync(transport, topic);

            // The server closes a socket that is silent for 60 s, and a crowd can need longer to connect and to read.
            if (transport == ClientTransport.Socket)
                _ = listener.SendHeartbeatsAsync();
            return (Listener: listener, Reading: ReadAsync(listener));
        });

        await PostAsync(topic, new string('x', (1024 * 1024) - 9) + "the end");

        var received = (await Task.WhenAll(clients.Select(client => client.Reading))).Count(hasRead => hasRead);
        Array.ForEach(clients, client => client.Listener.Dispose());
        Assert.Equal(count, received);

        // Keep reading, so that the server notices immediately when a long-polling client disconnects.
        static async Task<bool> ReadAsync(Listener listener)
        {
            var hasRead = await listener.ReadUntilAsync("the end");
            _ = listener.ReadUntilAsync("never");
            return hasRead;
        }
    }

    // The previous crowd may still fill the heap. The Host then answers 503, and a client connects again after a second.
    private async Task<Listener> OpenWhenAdmittedAsync(ClientTransport transport, string topic)
    {
        using var retryAfter = new PeriodicTimer(TimeSpan.FromSeconds(1));
        for (var rejections = 0; ; rejections++)
        {
            try
            {
                return await Listener.OpenAsync(_host.Url, transport, [topic]);
            }
            catch (Exception full) when (rejections < 30 && full.Message.Contains("503", StringComparison.Ordinal))
            {
                await retryAfter.WaitForNextTickAsync();
            }
        }
    }

    /// <summary>5,000 keys come and go 15 times while the receiver answers 503.</summary>
    private async Task WebhookOutageAsync(WebhookBackend webhook)
    {
        webhook.IsDown = true;
        var lines = string.Join('\n', Enumerable.Range(0, 5_000).Select(n => $$"""{"topic":"churn","key":"u{{n}}"}"""));
        for (var round = 0; round < 15; round++)
        {
            (await _host.Http.PostAsync("/api/presences?lease=1s", new StringContent(lines))).EnsureSuccessStatusCode();
            await Eventually.HoldsAsync("the leases to end", Expect.WaitTimeout, async () =>
                await _host.CountAsync("churn") is (> 0 and var keys, _) ? $"{keys} keys" : null
            );
        }

        Assert.InRange(await _host.MetricAsync("presence_events_backlog_bytes"), 1, 20 * 1024 * 1024);
        webhook.IsDown = false;
    }

    /// <summary>Clients send all but the end of a 1 MiB message.</summary>
    private async Task StalledUploadsAsync(int count)
    {
        var request = Encoding.UTF8.GetBytes(
            $"POST /api/topics/up/messages HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1048576\r\n\r\n\"{new string('x', 1_040_000)}"
        );
        var clients = await ManyAsync(count, async _ =>
        {
            var client = new TcpClient();
            await client.ConnectAsync(_host.Url.Host, _host.Url.Port);
            await client.GetStream().WriteAsync(request);
            return client;
        });

        await Eventually.HoldsAsync("uploads to be rejected", Expect.WaitTimeout, async () =>
            await _host.MetricAsync("presence_clients_refused_total", "Overloaded") < count - 65 ? "too few" : null
        );
        await PostAsync("up", new string('x', 1_000_000));
        Array.ForEach(clients, client => client.Dispose());
    }

    /// <summary>Clients request a 5 MB state through every endpoint, and read none of it.</summary>
    private async Task UnreadListsAsync(int count)
    {
        using var http = new HttpClient(SmallBufferConnection.NewHandler()) { BaseAddress = _host.Url };
        var lists = await ManyAsync(count, _ =>
            http.GetAsync(WebServer.PathOf("big", "presences"), HttpCompletionOption.ResponseHeadersRead)
        );
        var streams = await ManyAsync(count / 4, _ =>
            http.GetAsync(WebServer.PathOf("big", "events"), HttpCompletionOption.ResponseHeadersRead)
        );
        var joiners = await ManyAsync(count / 2, n =>
            Listener.OpenAsync(
                _host.Url,
                n % 2 == 0 ? ClientTransport.Socket : ClientTransport.LongPoll,
                ["big"],
                hasSmallBuffer: true,
                key: $"j{n}"
            )
        );
        var callers = await ManyAsync(count / 2, async n =>
        {
            var caller = await Listener.OpenAsync(_host.Url, Transports[n % 3], ["small"], hasSmallBuffer: true);
            await caller.CallAsync(n % 2 == 0 ? "List" : "Watch", "big");
            return caller;
        });

        Assert.All(lists.Concat(streams), response => Assert.Equal(HttpStatusCode.OK, response.StatusCode));
        Assert.InRange((await _host.StateAsync("big")).Count, 5_000, 5_000 + count);
        foreach (var client in (IDisposable[])[.. lists, .. streams, .. joiners, .. callers])
            client.Dispose();
    }

    /// <summary>
    /// Clients join 100 topics, stop reading and send into all of them, while a backend does the same without a rate limit.
    /// </summary>
    private async Task FloodAsync(int count)
    {
        var clients = await ManyAsync(Senders.Length * count, async n =>
        {
            string[] topics = [.. Enumerable.Range(0, 100).Select(topic => $"flood-{n}-{topic}")];
            var client = await Listener.OpenAsync(_host.Url, Senders[n % Senders.Length], topics, hasSmallBuffer: true, key: "greedy");
            var sending = SendAsync(client, topics, new string('x', client.UsesHub ? 30_000 : 60_000));
            for (var message = 0; message < 100; message++)
                await PostAsync(topics[message], new string('x', 500_000));
            return (Listener: client, Sending: sending);
        });

        Assert.InRange(await _host.MetricAsync("presence_clients_queued_max_bytes"), 0, 32 * 1024 * 1024);
        Assert.InRange(await _host.MetricAsync("presence_clients_missed_total"), 1, double.MaxValue);
        Array.ForEach(clients, client => client.Listener.Dispose());
        await Task.WhenAll(clients.Select(client => client.Sending));

        static async Task SendAsync(Listener client, string[] topics, string text)
        {
            try
            {
                for (var message = 0; message < 1_500; message++)
                    await client.SendMessageAsync(topics[message % topics.Length], text);
            }
            catch (Exception closed) when (Listener.IsConnectionClosed(closed))
            {
                // The server has closed the connection, or the test has.
            }
        }
    }

    /// <summary>Clients send in a loop. Half of them have not joined, and the rest exceed the rate limit.</summary>
    private Task RefusalsAsync(int count) => ManyAsync(2 * Senders.Length * count, async n =>
        {
            var (key, text, sends, refusal) =
                n % 2 == 0 ? (null, "x", 500, "Forbidden") : ("loop", new string('x', 30_000), 1_500, "RateLimited");
            using var client = await Listener.OpenAsync(_host.Url, Senders[n / 2 % Senders.Length], [$"loop-{n}"], key: key);
            var reading = ReadAsync();
            for (var message = 0; message < sends; message++)
                await client.SendMessageAsync($"loop-{n}", text);
            await client.EchoAsync("the end");
            Assert.True(await reading);
            return n;

            async Task<bool> ReadAsync() => await client.ReadUntilAsync(refusal) && await client.ReadUntilAsync("the end");
        });

    /// <summary>A backend sends 2,000 messages of 10 KB to clients that read, and to clients that do not.</summary>
    private async Task BurstAsync(int count)
    {
        var stalled = await ManyAsync(Transports.Length * count, n =>
            Listener.OpenAsync(_host.Url, Transports[n % Transports.Length], ["burst"], hasSmallBuffer: true)
        );
        var reading = (await ManyAsync(Transports.Length, n => Listener.OpenAsync(_host.Url, Transports[n], ["burst"])))
            .Select(async listener =>
            {
                using (listener)
                {
                    for (var n = 0; n < 2_000; n++)
                        Assert.True(await listener.ReadUntilAsync($"#{n}#"));
                }
            })
            .ToList();

        for (var n = 0; n < 2_000; n++)
            await PostAsync("burst", $"{new string('x', 10_000)}#{n}#");

        await Task.WhenAll(reading);
        Array.ForEach(stalled, listener => listener.Dispose());
    }

    private async Task PostAsync(string topic, string text)
    {
        using var response = await _host.Http.PostAsync(WebServer.PathOf(topic, "messages"), new StringContent($"\"{text}\""));
        Assert.Equal(HttpStatusCode.NoContent, response.StatusCode);
    }
}
