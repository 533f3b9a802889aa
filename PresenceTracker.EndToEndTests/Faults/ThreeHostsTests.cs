namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Three Host processes with default settings, tested through their public endpoints.</summary>
public sealed class ThreeHostsTests(ThreeHosts hosts, ITestOutputHelper output) : IClassFixture<ThreeHosts>
{
    private const int Changes = 50;

    private readonly string _room = hosts.NewRoom();

    [Fact]
    public async Task A_change_on_one_Host_reaches_another_exactly_once()
    {
        var (a, _, c) = await hosts.ReadyAsync();
        await using var events = await EventStream.OpenAsync(c.Url, _room);
        for (var change = 0; change < Changes; change++)
        {
            await a.PutAsync(_room, $"user {change}");
            await events.JoinedAsync($"user {change}");
        }

        // Any remaining diff would be a duplicate.
        Assert.Empty(events.TakeAll());
        Assert.Equal((Changes, Changes), await c.CountAsync(_room));
    }

    [Fact]
    public async Task SIGTERM_hands_the_leases_of_a_Host_over_despite_open_connections()
    {
        var (a, b, c) = await hosts.ReadyAsync();
        var hubRoom = hosts.NewRoom();
        await b.PutAsync(_room, "bob", lease: "10m");
        await using var onA = await EventStream.OpenAsync(a.Url, _room);
        await using var onB = await EventStream.OpenAsync(b.Url, _room);
        await using var hubOfB = await SignalRClient.ConnectAsync(b.Hub);
        await hubOfB.JoinAndReadStateAsync(hubRoom, "carol");
        await HostCluster.WaitForKeysAsync([a, c], _room, "bob");
        await HostCluster.WaitForKeysAsync([a, c], hubRoom, "carol");

        var began = Stopwatch.GetTimestamp();
        b.Terminate();
        var exitCode = await b.ExitedAsync();
        var ended = Stopwatch.GetElapsedTime(began);

        Figures.Print(output, $"SIGTERM of a Host with a stream and a hub connection open: ended after {ended.TotalSeconds:F1} s");

        // The Host has left, so failure detection has not marked it down.
        Assert.NotEqual("down", (await a.NodeStatesAsync()).GetValueOrDefault(b.NodeAddress));
        Assert.True(ended <= TimeSpan.FromSeconds(10), $"the process had ended after {ended}");
        Assert.True(exitCode == 0, $"exit code {exitCode}\n{b.Log}");
        await onB.Ended.InTime();
        await hubOfB.ClosedAsync();

        // The presences of connections stay for the leave grace, and the lease for longer.
        await HostCluster.WaitForKeysAsync([a, c], hubRoom);
        await HostCluster.WaitForKeysAsync([a, c], _room, "bob");
    }

    /// <summary>A pause of 2 s causes no leave. Longer pauses may, but all presences return afterwards.</summary>
    [Fact]
    public async Task A_Host_that_is_paused_loses_nothing()
    {
        var (a, b, c) = await hosts.ReadyAsync();
        await a.PutAsync(_room, "alice", lease: "10m");
        await ListsAgreeAsync([a, b, c]);
        var alice = (await b.ListAsync(_room))["alice"];
        int[] pauses = LongTests.AreOn ? [2, 8, 30] : [2];
        foreach (var seconds in pauses)
        {
            await using var events = await EventStream.OpenAsync(c.Url, _room);
            a.Pause();
            var paused = Stopwatch.StartNew();
            await b.PutAsync(_room, $"bob {seconds}", lease: "10m");

            await Eventually.HoldsAsync($"bob {seconds} listed while A is away", Expect.WaitTimeout, async () =>
                (await c.ListAsync(_room)).ContainsKey($"bob {seconds}") ? null : "not listed"
            );

            // The length of the pause is the input of this test.
            if (TimeSpan.FromSeconds(seconds) - paused.Elapsed is var left && left > TimeSpan.FromMilliseconds(1))
            {
                using var until = new PeriodicTimer(left);
                await until.WaitForNextTickAsync();
            }

            a.Resume();
            await ListsAgreeAsync(hosts.Cluster.Hosts);
            Assert.Equal(alice, (await b.ListAsync(_room))["alice"]);
            Assert.Contains($"bob {seconds}", (await a.ListAsync(_room)).Keys);
            var leaves = events.TakeAll().Sum(diff => diff["leaves"]!.AsObject().Count);
            Figures.Print(
                output,
                $"SIGSTOP of a Host for {seconds} s: {leaves} leaves seen, equal again "
                    + $"{(paused.Elapsed - TimeSpan.FromSeconds(seconds)).TotalSeconds:F2} s after it resumed"
            );
            if (seconds == 2)
            {
                Assert.Equal(0, leaves);
            }
        }
    }

    [Fact]
    public async Task A_lease_is_renewed_and_ended_through_any_Host()
    {
        var (a, b, c) = await hosts.ReadyAsync();
        await using var events = await EventStream.OpenAsync(b.Url, _room);
        var reference = await a.PutAsync(_room, "alice", lease: "5s", meta: """{"n":1}""");
        await HostCluster.WaitForKeysAsync(hosts.Cluster.Hosts, _room, "alice");
        await events.JoinedAsync("alice");
        List<string> renewed = [];
        using var renewing = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (renewed.Count < 12 && await renewing.WaitForNextTickAsync())
            renewed.Add(await (renewed.Count % 2 == 0 ? b : c).PutAsync(_room, "alice", lease: "5s", meta: """{"n":1}"""));

        Assert.Equal([reference], renewed.Distinct());
        Assert.Empty(events.TakeAll());
        Assert.Equal((1, 1), await b.CountAsync(_room));
        await c.DeleteAsync(_room, "alice");
        Assert.Equal(["alice"], (await events.NextAsync()).Diff["leaves"]!.AsObject().Select(left => left.Key));

        await a.PutAsync(_room, "alice", lease: "30s");
        await events.JoinedAsync("alice");
        await a.KillAsync();
        await Eventually.HoldsAsync("one meta of alice, held by B, while B renews", TimeSpan.FromSeconds(30), async () =>
        {
            await b.PutAsync(_room, "alice", lease: "30s");
            var seen = await b.ListAsync(_room);
            return (await b.NodeStatesAsync()).GetValueOrDefault(a.NodeAddress) is "down" or null && seen["alice"].Length == 1
                ? null
                : $"{string.Join(", ", seen["alice"])}; {string.Join(", ", await b.NodeStatesAsync())}";
        });
        await ListsAgreeAsync([b, c]);
        Assert.Equal((1, 1), await c.CountAsync(_room));
    }

    private Task ListsAgreeAsync(IEnumerable<HostProcess> all) =>
        Eventually.HoldsAsync("all lists equal", TimeSpan.FromSeconds(30), async () =>
        {
            var lists = await Task.WhenAll(
                all.Select(async host =>
                    string.Join(", ", (await host.ListAsync(_room)).Select(entry => $"{entry.Key}: {string.Join(' ', entry.Value)}"))
                )
            );
            return lists.Distinct().Count() == 1 ? null : string.Join("; ", lists);
        });
}
