using PresenceTracker.Actors;

namespace PresenceTracker.Tests.Host;

/// <summary>Three Host processes with default settings, tested through their public endpoints.</summary>
[Collection(ProcessCollection.Name)]
[Trait(Suite.Name, Suite.Integration)]
public sealed class ThreeHostsTests(ThreeHosts hosts, ITestOutputHelper output) : IClassFixture<ThreeHosts>
{
    private const int Changes = 50;

    // The first requests are not measured, because they include JIT compilation.
    private const int WarmUp = 20;

    private readonly string _room = hosts.NewRoom();

    [Fact]
    public async Task A_change_on_one_Host_reaches_another_exactly_once()
    {
        var (a, _, c) = await hosts.ReadyAsync();
        await using var events = await EventStream.OpenAsync(c.Url, _room);
        var times = new List<TimeSpan>();
        for (var change = 0; change < WarmUp + Changes; change++)
        {
            var key = $"user {change}";
            var began = RunningTime.Now;
            await a.PutAsync(_room, key);
            times.Add(RunningTime.Between(began, await events.JoinedAsync(key)));
        }

        var counted = times.Skip(WarmUp).Order().ToList();
        Figures.Print(
            output,
            $"PUT on A seen by a stream on C: median {counted[Changes / 2].TotalMilliseconds:F1} ms, worst "
                + $"{counted[^1].TotalMilliseconds:F1} ms over {Changes}"
        );

        // Any remaining diff would be a duplicate.
        Assert.Empty(events.TakeAll());
        Assert.Equal((WarmUp + Changes, WarmUp + Changes), await c.CountAsync(_room));
    }

    [Fact]
    public async Task Presences_of_a_killed_Host_disappear_within_15_s_and_do_not_return_after_its_restart()
    {
        var (a, b, c) = await hosts.ReadyAsync();
        await a.PutAsync(_room, "alice", lease: "10m");
        await b.PutAsync(_room, "bob", lease: "10m");
        await HostCluster.WaitForKeysAsync([b, c], _room, "alice", "bob");
        await using var events = await EventStream.OpenAsync(c.Url, _room);

        var began = RunningTime.Now;
        await a.KillAsync();
        await HostCluster.WaitForKeysAsync([b, c], _room, "bob");

        var took = RunningTime.Between(began);
        Figures.Print(output, $"kill -9 of a Host: gone elsewhere after {took.TotalSeconds:F1} s");
        Assert.True(took <= TimeSpan.FromSeconds(15), $"it took {took}");

        (a, b, c) = await hosts.ReadyAsync();
        Assert.Equal(["bob"], (await a.ListAsync(_room)).Keys);
        await a.PutAsync(_room, "carol");
        await events.JoinedAsync("carol");
        Assert.Equal(["bob", "carol"], events.Refs.Keys);
        await HostCluster.WaitForKeysAsync(hosts.Cluster.Hosts, _room, "bob", "carol");
    }

    [Fact]
    public async Task SIGTERM_ends_the_leases_of_a_Host_despite_open_connections()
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

        var began = RunningTime.Now;
        b.Terminate();
        await HostCluster.WaitForKeysAsync([a, c], _room);
        var gone = RunningTime.Between(began);
        var exitCode = await b.ExitedAsync();
        var ended = RunningTime.Between(began);

        Figures.Print(
            output,
            $"SIGTERM of a Host with a stream and a hub connection open: leases gone elsewhere after {gone.TotalMilliseconds:F0} "
                + $"ms, ended after {ended.TotalSeconds:F1} s"
        );

        // The leases ended because the Host left, and not because failure detection marked it down.
        Assert.NotEqual("down", (await a.NodeStatesAsync()).GetValueOrDefault(b.NodeAddress));
        Assert.True(ended <= TimeSpan.FromSeconds(10), $"the process had ended after {ended}");
        Assert.True(exitCode == 0, $"exit code {exitCode}\n{b.Log}");
        await onB.Ended.InTime();
        await hubOfB.ClosedAsync();

        // The presences of connections stay for the leave grace.
        await HostCluster.WaitForKeysAsync([a, c], hubRoom);
    }

    /// <summary>A pause of 2 s causes no leave. Longer pauses may, but all presences return afterwards.</summary>
    [Fact]
    [HasLongForm]
    public Task A_Host_that_is_paused_loses_nothing() => MachineStalls.RetryAsync(output, TimeSpan.FromSeconds(1), PauseAsync);

    private async Task PauseAsync()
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
        string reference;
        List<string> renewed;
        long began;
        var attempts = 0;
        do
        {
            reference = await a.PutAsync(_room, "alice", lease: "5s", meta: """{"n":1}""");
            await HostCluster.WaitForKeysAsync(hosts.Cluster.Hosts, _room, "alice");
            await ListsAgreeAsync(hosts.Cluster.Hosts);
            if (attempts == 0)
                await events.JoinedAsync("alice");
            events.TakeAll();
            (began, renewed) = (RunningTime.Now, []);
            using var renewing = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
            for (var renewal = 0; renewal < 12; renewal++)
            {
                await renewing.WaitForNextTickAsync();
                var target = renewal % 2 == 0 ? b : c;
                renewed.Add(await target.PutAsync(_room, "alice", lease: "5s", meta: """{"n":1}"""));
            }
        }
        // Retry after a machine stall, during which the holder seems unresponsive and another node takes over the lease.
        while (RunningTime.LongestStall(began) >= LeaseActor.Options.AnswerWait / 2 && ++attempts < 5);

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
