namespace PresenceTracker.EndToEndTests.Deployments;

/// <summary>
/// Hub clients share a room across three Hosts, and one Host stops. Watchers see no leave for clients that reconnect in time.
/// </summary>
public sealed class HubDepartureTests(ITestOutputHelper output)
{
    private const string Room = "room:1";

    private static readonly int UserCount = LongTests.AreOn ? 1_000 : 60;
    private static readonly string[] Keys = [.. Enumerable.Range(0, UserCount).Select(n => $"user {n}")];
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    // Three in ten users must reconnect within this time, on the cores that they share with the Hosts.
    private static readonly string GraceAfterKill = LongTests.AreOn ? "10s" : "3s";

    [Fact]
    public async Task After_a_Host_is_killed_only_users_who_do_not_reconnect_leave_and_each_leaves_once()
    {
        const string Marker = "last";
        var (backAtOnce, backWithinGrace, neverBack) = (
            Keys[..(UserCount * 4 / 10)],
            Keys[(UserCount * 4 / 10)..(UserCount * 7 / 10)],
            Keys[(UserCount * 7 / 10)..]
        );
        await using var cluster = await HostCluster.StartAsync(3, "--leave-grace", GraceAfterKill);
        var (a, b, c) = (cluster.Hosts[0], cluster.Hosts[1], cluster.Hosts[2]);
        var tabs = await OpenAsync(Keys, _ => a);
        await HostCluster.WaitForCountAsync([a, b, c], Room, UserCount, WaitTimeout);
        await using var atB = await KeyWitness.OpenAsync(b, Room, Keys, Marker);
        await using var atC = await KeyWitness.OpenAsync(c, Room, Keys, Marker);

        await a.KillAsync();
        var killed = Stopwatch.GetTimestamp();
        tabs = [.. tabs, .. await OpenAsync(backAtOnce, n => n % 2 == 0 ? b : c)];
        var quick = Stopwatch.GetElapsedTime(killed);
        await Eventually.HoldsAsync("a Host marks the killed one as down", WaitTimeout, async () =>
            (await Task.WhenAll(b.NodeStatesAsync(), c.NodeStatesAsync())).Any(states =>
                states.GetValueOrDefault(a.NodeAddress) is "down" or null
            )
                ? null
                : "none does"
        );
        var detected = Stopwatch.GetElapsedTime(killed);
        tabs = [.. tabs, .. await OpenAsync(backWithinGrace, n => n % 2 == 0 ? b : c)];
        var late = Stopwatch.GetElapsedTime(killed) - detected;
        await HostCluster.WaitForCountAsync([b, c], Room, UserCount - neverBack.Length, WaitTimeout);
        var gone = Stopwatch.GetElapsedTime(killed);

        Figures.Print(
            output,
            $"kill -9 of a Host with {UserCount} hub connections: {backAtOnce.Length} were back elsewhere after {quick.TotalSeconds:F1} "
                + $"s, it was down after {detected.TotalSeconds:F1} s, "
                + $"{backWithinGrace.Length} more were back {late.TotalSeconds:F1} s later, the other {neverBack.Length} had left after "
                + $"{gone.TotalSeconds:F1} s"
        );
        await b.PutAsync(Room, Marker, lease: "10m");
        foreach (var witness in new[] { atB, atC })
        {
            AssertEvents(await witness.SeenAsync(Marker), [Marker], neverBack);
            AssertEvents(await witness.WatcherSeenAsync(Marker), [Marker], neverBack);
            AssertEvents(await witness.FriendsSeenAsync(Marker), [Marker], [.. neverBack.Intersect(Keys.Take(KeyWitness.FriendsMax))]);
        }

        await CloseAsync(tabs);
    }

    /// <summary>At full size, each Host is restarted in turn.</summary>
    [Fact]
    public async Task A_rolling_restart_causes_no_join_or_leave_for_watchers_on_other_Hosts()
    {
        await using var cluster = await HostCluster.StartAsync(3);
        Uri[] urls = [.. cluster.Hosts.Select(host => host.Url)];
        var users = new ReconnectingTab[UserCount];

        // The clients of a stopping Host split evenly between the other two.
        await Crowd.EachAsync(UserCount, async n =>
            users[n] = await ReconnectingTab.OpenAsync(urls, n % urls.Length, step: 1 + (n / urls.Length % 2), Room, Keys[n])
        );
        await HostCluster.WaitForCountAsync(cluster.Hosts, Room, UserCount, WaitTimeout);
        for (var index = 0; index < (LongTests.AreOn ? urls.Length : 1); index++)
        {
            var marker = $"last {index}";
            var witnesses = new List<KeyWitness>();
            foreach (var host in cluster.Hosts.Where(host => host.Url != urls[index]))
            {
                witnesses.Add(await KeyWitness.OpenAsync(host, Room, Keys, marker));
            }

            var connections = users.Count(user => user.Host == urls[index]);
            var began = Stopwatch.GetTimestamp();
            cluster.Hosts[index].Terminate();
            await Eventually.HoldsAsync("all are back, elsewhere", WaitTimeout, () =>
                Task.FromResult(
                    users.Count(user => user.Host is null || user.Host == urls[index]) is var away and > 0 ? $"{away} are away" : null
                )
            );
            var back = Stopwatch.GetElapsedTime(began);
            await cluster.Hosts[index].AssertCleanExitAsync();
            await cluster.RestartAsync(cluster.Hosts[index]);
            await cluster.ReadyAsync();
            var restarted = Stopwatch.GetElapsedTime(began);
            await HostCluster.WaitForCountAsync(cluster.Hosts, Room, UserCount, WaitTimeout);
            await cluster.Hosts[index].PutAsync(Room, marker, lease: "10m");
            foreach (var witness in witnesses)
            {
                AssertEvents(await witness.SeenAsync(marker), [marker], []);
                AssertEvents(await witness.WatcherSeenAsync(marker), [marker], []);
                AssertEvents(await witness.FriendsSeenAsync(marker), [marker], []);
                await witness.DisposeAsync();
            }

            await cluster.Hosts[index].DeleteAsync(Room, marker);
            await HostCluster.WaitForCountAsync(cluster.Hosts, Room, UserCount, WaitTimeout);
            Figures.Print(
                output,
                $"SIGTERM of Host {index + 1} of 3, {connections} of {UserCount} hub connections on it: all were back elsewhere after "
                    + $"{back.TotalSeconds:F1} s, "
                    + $"it was ready again after {restarted.TotalSeconds:F1} s, watchers on the other Hosts saw no join or leave"
            );
        }

        await Crowd.EachAsync(UserCount, n => users[n].DisposeAsync().AsTask());
    }

    private static void AssertEvents(KeyEvents seen, string[] joined, string[] left)
    {
        Assert.True(
            joined.SequenceEqual(seen.Joined.Order(StringComparer.Ordinal)),
            $"expected joins: {string.Join(", ", joined)}; seen: {seen}"
        );
        Assert.True(
            left.Order(StringComparer.Ordinal).SequenceEqual(seen.Left.Order(StringComparer.Ordinal)),
            $"expected leaves: {left.Length}, each once; seen: {seen}"
        );
    }

    private static async Task<HubTab[]> OpenAsync(string[] keys, Func<int, HostProcess> host)
    {
        var tabs = new HubTab[keys.Length];
        await Crowd.EachAsync(keys.Length, async n => tabs[n] = await HubTab.OpenAsync(host(n).Url, Room, keys[n]));
        return tabs;
    }

    private static Task CloseAsync(HubTab[] tabs) => Crowd.EachAsync(tabs.Length, n => tabs[n].DisposeAsync().AsTask());
}
