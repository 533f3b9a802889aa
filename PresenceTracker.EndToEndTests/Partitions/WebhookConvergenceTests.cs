using PresenceTracker.EndToEndTests.Redis;
using PresenceTracker.Simulator.Reporting;
using PresenceTracker.Tests.Cluster.Network;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Partitions;

/// <summary>Three Hosts with moving clients and a webhook receiver. After each fault, the receiver must agree with the lists.</summary>
/// <remarks>A reset event tells the receiver to discard its list, and is followed by a join for every presence.</remarks>
public sealed class WebhookConvergenceTests(ITestOutputHelper output)
{
    private const int Users = 60;
    private const int Seed = 1;
    private const string ApiKey = "convergence";
    private const string InvisibleRoom = "invisible";

    private static readonly TimeSpan ConvergesWithin = TimeSpan.FromSeconds(30);

    // A new Host does not list the users that the others still hold for a lost one.
    private static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PartitionTime = TimeSpan.FromSeconds(15);

    private readonly List<string> _unexpected = [];
    private WebhookBackend _backend = null!;
    private HostCluster _cluster = null!;
    private MovingCrowd _crowd = null!;
    private RandomModerator _moderator = null!;

    private string[] Arguments => [.. _backend.Arguments, "--api-key", ApiKey];

    [Fact]
    public async Task Receiver_is_correct_after_a_partition_without_a_reset()
    {
        var network = new ProxyNetwork();
        await using var backend = _backend = await WebhookBackend.StartAsync();
        await using var cluster = _cluster = await HostCluster.StartAsync(3, network, Arguments);
        await using var crowd = await JoinAsync();
        var resets = backend.Resets.Count;
        var ports = cluster.Hosts.Select(host => new Uri($"tcp://{host.NodeAddress}").Port).ToList();

        network.Partition(ports[0], ports.Skip(1), PartitionKind.Blackhole);

        // Users who move to the other side are held, so they start moving only after the reports.
        await Eventually.HoldsAsync("both sides to report the other's users", TimeSpan.FromSeconds(60), () =>
        {
            var down = backend
                .Events.Where(change => (string?)change["reason"] == "nodeDown")
                .Select(change => (string)change["node"]!)
                .Distinct();
            return Task.FromResult(down.Count() == 3 ? null : string.Join(", ", down));
        });
        await crowd.MoveAsync(TimeSpan.FromSeconds(3));
        network.Heal();

        await WaitForCorrectReceiverAsync("partition");
        await WaitForIdleSendersAsync();
        Assert.Null(await DifferenceAsync());
        Assert.Equal(resets, backend.Resets.Count);
        Assert.True(HasDeclaredDown(cluster.Hosts[0].Log, cluster.Hosts[1]), cluster.Hosts[0].Log);
    }

    [NamespaceFact]
    public async Task Receiver_bans_and_last_seen_are_correct_after_dropped_packets_crashes_and_rolling_restarts()
    {
        await using var network = await NamespaceNetwork.CreateAsync(3);
        await using var backend = _backend = await WebhookBackend.StartAsync(address: NamespaceNetwork.TestAddress);
        await using var cluster = _cluster = await HostCluster.StartAsync(network, Arguments);
        await using var crowd = await JoinAsync();
        using var moderator = _moderator = new RandomModerator([.. cluster.Hosts.Select(host => host.Url)], ApiKey, Seed);

        await AssertRecoversFromAsync("full partition", hasReset: false, () => PartitionAsync(network, 0, PartitionTime), victim: 0);
        await AssertRecoversFromAsync(
            "one-way partition",
            hasReset: false,
            () => PartitionAsync(network, 1, PartitionTime, isOneWay: true),
            victim: 1
        );
        await AssertRecoversFromAsync(
            "flapping partition",
            hasReset: false,
            async () =>
            {
                foreach (var seconds in new[] { 8, 3, 8 })
                {
                    await PartitionAsync(network, 2, TimeSpan.FromSeconds(seconds));
                    await crowd.MoveAsync(TimeSpan.FromSeconds(2));
                }
            },
            victim: 2
        );
        await AssertRecoversFromAsync(
            "kill -9",
            hasReset: true,
            async () =>
            {
                await crowd.MoveDuringAsync(cluster.Hosts[0].KillAsync());
                await crowd.MoveAsync(TimeSpan.FromSeconds(8));
                await cluster.RestartAsync(cluster.Hosts[0]);
            },
            victim: 0,
            isKilled: true
        );
        await AssertRecoversFromAsync(
            "kill -9 behind a partition",
            hasReset: true,
            async () =>
            {
                await network.IsolateAsync(1);
                await crowd.MoveAsync(PartitionTime);
                await cluster.Hosts[1].KillAsync();
                await network.HealAsync();
                await cluster.RestartAsync(cluster.Hosts[1]);
            },
            victim: 1,
            isKilled: true
        );
        await AssertRecoversFromAsync("rolling restart", hasReset: false, () => crowd.MoveDuringAsync(ReplaceAllAsync()));
        await AssertRecoversFromAsync("rolling restart while the receiver is down", hasReset: true, async () =>
        {
            backend.IsDown = true;
            await crowd.MoveAsync(TimeSpan.FromSeconds(2));
            await crowd.MoveDuringAsync(ReplaceAllAsync());
            backend.IsDown = false;
        });
        Assert.True(_unexpected.Count == 0, string.Join('\n', [.. _unexpected, .. cluster.Logs]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rolling_upgrade_and_a_rollback_lose_no_event_ban_last_seen_time_or_invisible_user(bool usesRedis)
    {
        using var previous = HostFolder.OfRelease(Releases.Previous);
        await using var redis = usesRedis ? await RedisServer.StartAsync() : null;
        await using var backend = _backend = await WebhookBackend.StartAsync();
        await using var cluster = _cluster = new HostCluster(network: null, arguments: []);
        int[] ports = [FreePorts.Take(), FreePorts.Take()];
        string[] seeds = usesRedis ? [] : [.. ports.Select(port => $"127.0.0.1:{port}")];
        string[] arguments = redis is null ? Arguments : [.. Arguments, "--redis", redis.Url];
        foreach (var port in ports)
            cluster.Launch(new HostProcessOptions(FreePorts.Take(), port, seeds, arguments) { Program = previous.Program });
        await cluster.ReadyAsync();
        await using var crowd = await JoinAsync();
        using var moderator = _moderator = new RandomModerator([.. cluster.Hosts.Select(host => host.Url)], ApiKey, Seed);
        await cluster.Hosts[0].PutAsync("elsewhere", "gone");
        await cluster.Hosts[0].DeleteAsync("elsewhere", "gone");
        var goneAt = Assert.NotNull(await LastSeenAsync(cluster.Hosts[0], "gone"));
        await Task.WhenAll(TrackInvisibleAsync(0), TrackInvisibleAsync(1));
        var resets = backend.Resets.Count;

        foreach (var (step, program) in new[] { ("upgrade", HostProcessOptions.CurrentProgram), ("rollback", previous.Program) })
        {
            for (var index = 0; index < ports.Length; index++)
            {
                // Bans change only while the first Host is replaced, so that they must survive the replacement of the second.
                var replacing = crowd.MoveDuringAsync(cluster.ReplaceAsync(cluster.Hosts[index], program));
                await (index == 0 ? moderator.ModerateDuringAsync(replacing, avoided: null) : replacing);
                await TrackInvisibleAsync(index);
                await crowd.JoinAllAsync(); // Otherwise the missing users are held for up to a minute.
                await crowd.MoveAsync(TimeSpan.FromSeconds(1));
                await WaitForCorrectReceiverAsync($"{step} of Host {index}");
                await Eventually.HoldsAsync("all Hosts to have the latest bans", ConvergesWithin, moderator.DifferenceAsync);
                await Eventually.HoldsAsync("all Hosts to agree on last seen", ConvergesWithin, LastSeenDifferenceAsync);
                await Eventually.HoldsAsync("all Hosts to have the invisible users", ConvergesWithin, InvisibleDifferenceAsync);
                Assert.All(await Task.WhenAll(cluster.Hosts.Select(host => LastSeenAsync(host, "gone"))), at => Assert.Equal(goneAt, at));

                // A Host that stops while its status shows undelivered events causes a reset. That status lags by a second, so wait for it
                // before stopping the next Host.
                await WaitForIdleSendersAsync();
            }
        }

        Assert.True(backend.Resets.Count == resets, string.Join('\n', ["The upgrade caused a reset.", .. cluster.Logs]));
        Assert.DoesNotContain(backend.Events, change => (string)change["topic"]! == InvisibleRoom);
        output.WriteLine($"[figure] {moderator.Decisions} ban decisions");
    }

    private static async Task<DateTimeOffset?> LastSeenAsync(HostProcess host, string key) =>
        (DateTimeOffset?)JsonNode.Parse(await Authorized(host).Http.GetStringAsync($"api/keys/{key}"))!["lastSeen"];

    private static bool HasDeclaredDown(string log, HostProcess host) =>
        log.Contains($"Node {host.NodeAddress} is down", StringComparison.Ordinal);

    private static HostProcess Authorized(HostProcess host)
    {
        host.Http.DefaultRequestHeaders.Authorization ??= new("Bearer", ApiKey);
        return host;
    }

    private async Task<MovingCrowd> JoinAsync()
    {
        await WaitForIdleSendersAsync();
        _crowd = new MovingCrowd([.. _cluster.Hosts.Select(host => host.Url)], ApiKey, Users, Seed);
        return await _crowd.StartedAsync(async crowd =>
        {
            await crowd.JoinAllAsync();
            await WaitForCorrectReceiverAsync("start");
        });
    }

    private async Task PartitionAsync(NamespaceNetwork network, int host, TimeSpan time, bool isOneWay = false)
    {
        await network.IsolateAsync(host, isOneWay);
        await _crowd.MoveAsync(time);
        await network.HealAsync();
    }

    private async Task ReplaceAllAsync()
    {
        foreach (var host in _cluster.Hosts.ToList())
            await _cluster.ReplaceAsync(host);
    }

    /// <param name="victim">The only Host that may be declared down by the others; null if none may.</param>
    private async Task AssertRecoversFromAsync(string name, bool hasReset, Func<Task> fault, int? victim = null, bool isKilled = false)
    {
        var healthy = _cluster.Hosts.Where((_, index) => index != victim).Select(host => (Host: host, Logged: host.Log.Length)).ToList();
        var resets = _backend.Resets.Count;
        await _crowd.MoveAsync(TimeSpan.FromSeconds(1));
        await _moderator.ModerateDuringAsync(fault(), avoided: isKilled ? victim : null);
        await _crowd.MoveDuringAsync(_cluster.ReadyAsync());
        await WaitForCorrectReceiverAsync(name);

        // The last corrections must not make the receiver wrong again.
        await WaitForIdleSendersAsync();
        Assert.Null(await DifferenceAsync());
        await Eventually.HoldsAsync($"all Hosts to agree on last seen after: {name}", ConvergesWithin, LastSeenDifferenceAsync);
        await Eventually.HoldsAsync($"all Hosts to have the latest bans after: {name}", ConvergesWithin, _moderator.DifferenceAsync);
        output.WriteLine($"[figure] {name}: {_moderator.Decisions} ban decisions so far");
        if (hasReset != (_backend.Resets.Count > resets))
            _unexpected.Add($"{name}: {_backend.Resets.Count - resets} resets");
        _unexpected.AddRange(
            from one in healthy
            from other in healthy
            where HasDeclaredDown(one.Host.Log[one.Logged..], other.Host)
            select $"{name}: {one.Host.Name} declared {other.Host.Name} down"
        );
    }

    private async Task WaitForCorrectReceiverAsync(string name)
    {
        var took = await Eventually.HoldsAsync($"the receiver to be correct after: {name}", ConvergesWithin + HoldMax, DifferenceAsync);
        Assert.Empty(_backend.ReusedIds);
        output.WriteLine(
            $"[figure] {name}: correct after {took.TotalSeconds:f1} s; "
                + $"{_backend.Events.Count} events and {_backend.Resets.Count} resets so far"
        );
    }

    /// <summary>
    /// Each Host publishes the status of its webhook sender in an internal topic. Waits until all Hosts see that no sender has events,
    /// corrections or a reset left to deliver.
    /// </summary>
    private Task WaitForIdleSendersAsync() => Eventually.HoldsAsync("all reporters to have settled", ConvergesWithin, async () =>
        {
            var registries = await Task.WhenAll(
                _cluster.Hosts.Select(host => Authorized(host).Http.GetStringAsync("api/presences?topic=presence%3Ahandlers"))
            );
            var isSettled = registries.All(registry =>
                registry.Split("behindSeconds\":0").Length == 1 + _cluster.Hosts.Count
                && !registry.Contains("repairing", StringComparison.Ordinal)
                && !registry.Contains("resetBefore", StringComparison.Ordinal)
            );
            return isSettled ? null : string.Join('\n', registries);
        });

    private async Task TrackInvisibleAsync(int host)
    {
        var path = WebServer.PathOf(InvisibleRoom, $"ghost-{host}", "?lease=10m&invisible=true");
        using var response = await Authorized(_cluster.Hosts[host]).Http.PutAsJsonAsync(path, new { });
        response.EnsureSuccessStatusCode();
    }

    private async Task<string?> InvisibleDifferenceAsync()
    {
        foreach (var host in _cluster.Hosts.Select(Authorized))
        {
            Assert.Empty(await host.ListAsync(InvisibleRoom));
            var all = await host.Http.GetStringAsync($"api/presences?topic={InvisibleRoom}&invisible=true");
            if (Enumerable.Range(0, _cluster.Hosts.Count).Any(index => !all.Contains($"ghost-{index}", StringComparison.Ordinal)))
                return $"{host.Name} has {all}";
        }

        return null;
    }

    private async Task<string?> LastSeenDifferenceAsync()
    {
        foreach (var key in _crowd.OfflineKeys)
        {
            var times = await Task.WhenAll(_cluster.Hosts.Select(host => LastSeenAsync(host, key)));
            if (times.Contains(null) || times.Distinct().Count() > 1)
            {
                return $"{key}: {string.Join(", ", times.Select(time => $"{time:O}"))}";
            }
        }

        return null;
    }

    private async Task<string?> DifferenceAsync()
    {
        List<(string Name, IEnumerable<string> Online)> views = [("the receiver", _backend.Online)];
        foreach (var host in _cluster.Hosts.Select(Authorized))
        {
            var rooms = await Task.WhenAll(
                MovingCrowd.Rooms.Select(async room => (await host.ListAsync(room)).Keys.Select(key => ReceiverState.NameOf(room, key)))
            );
            views.Add((host.Name, rooms.SelectMany(keys => keys)));
        }

        var connected = _crowd.Online.ToList();
        return views
            .Where(view => !view.Online.ToHashSet().SetEquals(connected))
            .Select(view =>
                $"{view.Name} lacks [{string.Join(", ", connected.Except(view.Online))}] "
                + $"and has too many [{string.Join(", ", view.Online.Except(connected))}]"
            )
            .FirstOrDefault();
    }
}
