using System.Globalization;
using PresenceTracker.EndToEndTests.Redis;
using PresenceTracker.Simulator.Histories;
using PresenceTracker.Tests.Cluster.Network;
using Xunit.Sdk;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>
/// Kills, pauses, restarts and partitions Hosts under load, and checks the history of their HTTP responses. The seed determines the
/// faults and requests, but not their timing relative to the processes.
/// </summary>
/// <remarks>
/// The rules exempt a Host during a fault and for 5 s afterwards. A run of 300 s or more fails if less than 60% of the time was checked, or
/// less than 60% of the writes were acknowledged. A ghost is a presence that stays listed after it has ended.
/// </remarks>
public sealed class RandomFaultsTests(ITestOutputHelper output)
{
    private const string SecondsVariable = "PRESENCE_HOST_SECONDS";
    private const int DefaultSeed = 1;
    private const int Hosts = 5;
    private const int ViolationsShown = 20;
    private const int ShortSeconds = 6;
    private const int SoakSeconds = 600;

    // A run of this length has each kind of fault several times.
    private const int FullCoverageSeconds = 300;

    private static readonly int LongSeconds = LongTests.IsSoak ? SoakSeconds : FullCoverageSeconds;
    private static readonly int Seconds = ReadInteger(SecondsVariable) ?? (LongTests.AreOn ? LongSeconds : ShortSeconds);

    // The share of the run that must be checked. Lists may be wrong around a fault, so that time is not checked. In a short run, which has
    // one round of faults, killing two Hosts excludes most of the time.
    private static readonly double CoverageMin = Seconds >= FullCoverageSeconds ? 0.6 : 0.05;
    private static readonly TimeSpan LongestFault = TimeSpan.FromSeconds(Seconds > ShortSeconds ? 12 : 3);
    private static readonly TimeSpan ConvergesWithin = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Five_Hosts_under_random_faults_lose_no_presence_show_no_ghost_and_converge()
    {
        var network = new ProxyNetwork();
        await using var cluster = await HostCluster.StartAsync(Hosts, network);
        await RunAsync("five Hosts", cluster, new ProxyLinkFaults(cluster, network), CoverageMin);
    }

    /// <summary>The long form puts each Host into a network namespace from which it cannot reach the others.</summary>
    [RedisFact]
    public async Task Three_Hosts_on_Redis_under_random_faults_lose_no_presence_show_no_ghost_and_converge()
    {
        await using var machines = LongTests.AreOn ? await NamespaceNetwork.CreateAsync(RedisHosts.Count) : null;
        await using var hosts = await RedisHosts.StartAsync(machines);
        Assert.All(hosts.Cluster.Hosts, host => Assert.Equal([host.Url.Port], host.ListeningPorts()));

        // Each fault affects a larger share of three Hosts, and a link fault cuts a Host off from both others.
        await RunAsync("three Hosts on Redis", hosts.Cluster, hosts, CoverageMin * 2 / 3);
    }

    private async Task RunAsync(string name, HostCluster cluster, ILinkFaults links, double coverageMin)
    {
        var seed = ReplaySeed.Number ?? DefaultSeed;
        string[] longTests = LongTests.AreOn ? ["PRESENCE_LONG_TESTS=1"] : [];
        var replay = ReplaySeed.Command(seed, nameof(RandomFaultsTests), [.. longTests, $"{SecondsVariable}={Seconds}"]);
        output.WriteLine(replay);
        await WarmUpAsync(cluster);
        var (history, clock) = (new History(), Stopwatch.StartNew());
        List<string> violations = [];
        TimeSpan? convergence = null;
        await using (var run = new FaultRun(cluster, links, history, clock, seed))
        {
            await run.PlayAsync(TimeSpan.FromSeconds(Seconds), LongestFault);
            try
            {
                convergence = await run.ConvergeAsync(ConvergesWithin);
            }
            catch (XunitException mismatch)
            {
                violations.Add(mismatch.Message);
            }
        }

        var end = clock.Elapsed;
        var result = HistoryResult.Of(history, end);
        violations.AddRange(result.Violations.Select(violation => $"{violation}"));
        var acknowledged = history.Writes.Count(write => write.IsAcknowledged);
        violations.AddRange(CoverageGaps(result, acknowledged / (double)Math.Max(1, history.Writes.Count), coverageMin));

        Figures.Print(
            output,
            $"{name}, {Seconds} s of faults "
                + $"({string.Join(", ", history.Disturbances.CountBy(one => one.Kind).Select(kind => $"{kind.Value} {kind.Key}"))}): "
                + $"{acknowledged} of {history.Writes.Count} writes acknowledged, "
                + $"{history.Sessions.Sum(session => session.Shown.Count)} joins and {history.Lists.Count} lists checked; "
                + $"{result.Lost.CheckedFraction:P0} of the time checked for lost presences, "
                + $"and {result.Ghosts.CheckedFraction:P0} for ghosts; "
                + $"{violations.Count} violations, all equal {convergence?.TotalSeconds:F1} s after the last fault (seed {seed})"
        );
        if (violations.Count > 0)
        {
            var file = Path.Combine(Repository.Root, "artifacts", "random-faults", $"{name} {seed}.txt");
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            await File.WriteAllLinesAsync(file, [.. violations, .. history.Describe(end), .. cluster.Logs]);
            Assert.Fail(
                $"{violations.Count} violations; all of them, and what happened, are in "
                    + $"{file}:\n{string.Join('\n', violations.Take(ViolationsShown))}\nreplay: {replay}"
            );
        }

        Assert.NotEmpty(history.Lists);
    }

    /// <summary>Five new Hosts on two cores take seconds to compile the code for a change, which is longer than the rules allow.</summary>
    private static async Task WarmUpAsync(HostCluster cluster)
    {
        const string Topic = "warm-up";
        foreach (var (index, host) in cluster.Hosts.Index())
        {
            await using var events = await EventStream.OpenAsync(host.Url, Topic);
            await host.PutAsync(Topic, $"{index}", lease: "10m");
            await HostCluster.WaitForKeysAsync(cluster.Hosts, Topic, $"{index}");

            var next = cluster.Hosts[(index + 1) % cluster.Hosts.Count];
            await next.PutAsync(Topic, $"{index}", lease: "10m", meta: """{"n":1}""");
            await next.DeleteAsync(Topic, $"{index}");
            await HostCluster.WaitForKeysAsync(cluster.Hosts, Topic);
        }
    }

    /// <summary>Reports a run in which too little was checked to prove anything.</summary>
    private static IEnumerable<string> CoverageGaps(HistoryResult result, double acknowledged, double coverageMin)
    {
        (string What, double Share)[] shares =
        [
            ("of the time checked for lost presences", result.Lost.CheckedFraction),
            ("of the time checked for ghosts", result.Ghosts.CheckedFraction),
            ("of the writes acknowledged", acknowledged),
        ];
        return shares
            .Where(share => share.Share < coverageMin)
            .Select(share => $"expected: at least {coverageMin:P0} {share.What}; seen: {share.Share:P0}");
    }

    private static int? ReadInteger(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;
}
