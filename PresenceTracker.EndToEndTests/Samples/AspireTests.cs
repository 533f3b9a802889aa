using PresenceTracker.EndToEndTests.Browser;
using PresenceTracker.EndToEndTests.Redis;

namespace PresenceTracker.EndToEndTests.Samples;

/// <summary>The sample is not in the solution, because it needs the Aspire CLI.</summary>
public sealed class AspireTests(Chromium chromium) : IClassFixture<Chromium>
{
    [BrowserFact]
    public async Task Three_replicas_form_one_cluster()
    {
        var (project, port) = (Path.Combine(Repository.Root, "samples", "Aspire", "AppHost"), FreePorts.Take());
        await ConsoleProcess.ExecuteAsync(TimeSpan.FromMinutes(10), "dotnet", "build", project, "--disable-build-servers", "-v:q");
        await using var redis = await RedisServer.StartAsync();
        await using var appHost = new ConsoleProcess(
            "dotnet",
            ["run", "--no-build", "--project", project, "--", "--port", $"{port}", "--ConnectionStrings:redis", redis.Url]
        );
        var failure = await Record.ExceptionAsync(() => AssertClusterAsync(port));

        // Killing `dotnet run` would leave the replicas running.
        if (!appHost.HasExited)
            appHost.Terminate();
        var log = await appHost.ReadToEndAsync(TimeSpan.FromMinutes(1));
        Assert.True(failure is null, $"{failure}\n{log}");
    }

    private async Task AssertClusterAsync(int port)
    {
        // The proxy chooses a replica for each connection. Polls become rare after a slow start, so each makes many connections.
        const int ConnectionsPerPoll = 30;
        using var http = new HttpClient { BaseAddress = new Uri($"http://localhost:{port}") };
        http.DefaultRequestHeaders.ConnectionClose = true;
        await Eventually.HoldsAsync("three replicas that list three nodes", TimeSpan.FromMinutes(2), async () =>
        {
            try
            {
                var sizes = new Dictionary<string, int>();
                for (var n = 0; n < ConnectionsPerPoll; n++)
                {
                    var replica = (await http.GetFromJsonAsync<Replica>("/nodes"))!;
                    sizes[replica.Self] = replica.Nodes.Length;
                }

                return sizes.Values.ToList() is [3, 3, 3] ? null : string.Join(", ", sizes);
            }
            catch (HttpRequestException notListening)
            {
                return notListening.Message;
            }
        });

        await using var browser = new RemoteBrowser(chromium);
        var (ann, bob) = (
            await browser.OpenAsync($"http://127.0.0.1:{port}/?name=ann"),
            await browser.OpenAsync($"http://127.0.0.1:{port}/?name=bob")
        );
        await Task.WhenAll(ann.ShowsAvatarsAsync("ann, bob"), bob.ShowsAvatarsAsync("ann, bob"));
    }

    private sealed record Replica(string Self, string[] Nodes);
}
