namespace PresenceTracker.EndToEndTests.Platforms;

/// <summary>The Host's Windows build on the Windows runtime, under Wine.</summary>
public sealed class WineTests(Wine wine, ITestOutputHelper output) : IClassFixture<Wine>, IDisposable
{
    private const string Room = "room:1";
    private const string System32 = "windows/system32";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);

    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://127.0.0.1:{FreePorts.Take()}") };

    private string[] Addresses => ["--urls", $"{_http.BaseAddress}".TrimEnd('/'), "--node-port", "0"];

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task The_Host_forms_a_cluster_with_a_Linux_node_and_leaves_it_on_Ctrl_C()
    {
        await using var linux = await HostProcess.StartAsync();
        await linux.PutAsync(Room, "ann", lease: "1h");
        await using var windows = wine.StartHost("", [.. Addresses, "--seeds", linux.NodeAddress]);
        await windows.PrintsAsync($"serves .* with {linux.NodeAddress}");

        (await _http.PutAsync(WebServer.PathOf(Room, "bob", "?lease=1h"), content: null)).EnsureSuccessStatusCode();
        await HostCluster.WaitForKeysAsync([linux], Room, "ann", "bob");
        Assert.Equal(["ann", "bob"], (await HostProcess.StateAsync(_http, Room)).Select(entry => entry.Key).Order());

        await InterruptAsync(windows);
        await HostCluster.WaitForKeysAsync([linux], Room, "ann", "bob");
        Assert.DoesNotContain("down", (await linux.NodeStatesAsync()).Values);
    }

    [Fact]
    public async Task A_store_is_not_created_in_the_Windows_folder_and_one_that_is_there_stops_the_start()
    {
        await using (var first = await StartAsync())
        {
            (await _http.PutAsync("api/bans?key=eve&seconds=3600", content: null)).EnsureSuccessStatusCode();
            await InterruptAsync(first);
        }

        Assert.Empty(Directory.GetFiles(wine.PathOf(System32), "moved.db*"));
        foreach (var file in new DirectoryInfo(wine.PathOf("PresenceTracker")).GetFiles("moved.db*"))
            file.MoveTo(wine.PathOf($"{System32}/{file.Name}"));

        await using var second = wine.StartHost(System32, [.. Addresses, "--store", "moved.db"]);
        Assert.Equal(1, await second.ExitedAsync());
        Assert.Contains("is in the Windows folder", second.Log, StringComparison.Ordinal);
        Assert.False(File.Exists(wine.PathOf("PresenceTracker/moved.db")));

        Task<ConsoleProcess> StartAsync() =>
            wine.StartHost(System32, [.. Addresses, "--store", "moved.db"]).StartedAsync(host => host.PrintsAsync(" serves "));
    }

    [Fact]
    public async Task The_service_starts_moves_its_clients_to_another_node_and_stops()
    {
        const int Users = 30;
        await using var linux = await HostProcess.StartAsync();
        var command = $"{Wine.Program} {string.Join(' ', Addresses)} --seeds {linux.NodeAddress} --store service.db";
        await wine.ExecuteAsync("wine", "sc", "create", "PresenceTracker", "binPath=", command);
        await wine.ExecuteAsync("wine", "sc", "start", "PresenceTracker");
        await Eventually.HoldsAsync("the service to be ready", WaitTimeout, async () =>
            (await Record.ExceptionAsync(() => _http.GetStringAsync("health/ready")))?.Message
        );
        await WaitForStateAsync("RUNNING");
        Assert.True(File.Exists(wine.PathOf("PresenceTracker/service.db")));

        await using var balancer = new Balancer(_http.BaseAddress!, linux.Url);
        await using var crowd = await DotnetCrowd.OpenAsync(balancer.Url, Users);
        var began = Stopwatch.GetTimestamp();
        var stopped = wine.ExecuteAsync("wine", "sc", "stop", "PresenceTracker");

        await Eventually.HoldsAsync("the drain", WaitTimeout, async () =>
        {
            using var response = await _http.GetAsync("health/ready");
            return await response.Content.ReadAsStringAsync() is var text && text.Contains("draining", StringComparison.Ordinal)
                ? null
                : text;
        });
        await stopped;
        Assert.Matches(@"WIN32_EXIT_CODE\s*: 0\b", await WaitForStateAsync("STOPPED"));
        await crowd.AssertAllStayedAsync([linux], Users, began, "The Windows service stopped,", output);
        Assert.DoesNotContain("down", (await linux.NodeStatesAsync()).Values);
    }

    private static async Task InterruptAsync(ConsoleProcess host)
    {
        host.Interrupt();
        await host.PrintsAsync("received SIGINT");
        await host.AssertCleanExitAsync();
    }

    private async Task<string> WaitForStateAsync(string state)
    {
        var status = "";
        await Eventually.HoldsAsync($"the service to be {state}", WaitTimeout, async () =>
            (status = await wine.ExecuteAsync("wine", "sc", "query", "PresenceTracker")).Contains(state, StringComparison.Ordinal)
                ? null
                : status
        );
        return status;
    }
}
