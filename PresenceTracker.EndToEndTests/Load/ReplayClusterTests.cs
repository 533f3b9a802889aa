using PresenceTracker.Tests.Data;
using Replay;

namespace PresenceTracker.EndToEndTests.Load;

/// <summary>Runs the Replay sample at full speed against three Hosts, for the whole year of the trace.</summary>
public sealed class ReplayClusterTests(ITestOutputHelper output)
{
    private const int StayEventsMin = 500;

    private const int Days = 365;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(10);

    [Fact]
    public async Task Hosts_and_event_streams_match_the_trace_after_a_replay()
    {
        await using var cluster = await HostCluster.StartAsync(3);

        await PlayAsync(cluster);

        await AssertListsMatchTraceAsync(cluster);
    }

    [Fact]
    public async Task Hosts_match_the_trace_when_one_is_killed_and_restarted_during_the_replay()
    {
        await using var cluster = await HostCluster.StartAsync(3);
        var halfWay = HalfWay();
        await using var events = await EventStream.OpenAsync(cluster.Hosts[2].Url, halfWay.Room);
        var replay = PlayAsync(cluster);
        await events.JoinedAsync(halfWay.Joined!);

        await cluster.Hosts[1].KillAsync();
        Assert.False(replay.IsCompleted, "the replay ended before the Host did");
        var restarted = await cluster.RestartAsync(cluster.Hosts[1]);
        await replay;

        await AssertListsMatchTraceAsync(cluster);
        var expected = Expected().UsersOf(halfWay.Room).ToList();
        await Expect.UntilAsync(
            () => events.Refs.Keys.SequenceEqual(expected),
            "a client has applied every diff",
            () => string.Join(", ", events.Refs.Keys)
        );

        // The killed Host's users have moved to the other Hosts.
        foreach (var room in Rooms2014.Rooms)
        {
            var listed = await cluster.Hosts[2].Http.GetStringAsync($"api/topics/{room}/presences?nodes=true");
            Assert.DoesNotContain(restarted.NodeAddress, listed, StringComparison.Ordinal);
        }
    }

    // The sample itself also compares the nodes with the trace, and its event streams with the nodes.
    private async Task PlayAsync(HostCluster cluster)
    {
        var options = new ReplayOptions([.. cluster.Hosts.Select(host => host.Url)], Speed: null, Days);
        using var log = new StringWriter();
        var isEqual = await new Player(options, log).RunAsync().WaitAsync(WaitTimeout);
        Assert.True(isEqual, log.ToString());
        var lines = log.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Figures.Print(output, $"Replay of {Days} days into three Hosts: {lines[^2]}. {lines[^1]}");
    }

    private static async Task AssertListsMatchTraceAsync(HostCluster cluster)
    {
        var expected = Expected();
        foreach (var host in cluster.Hosts)
        {
            foreach (var room in Rooms2014.Rooms)
            {
                Assert.Equal(expected.UsersOf(room), (await host.ListAsync(room)).Keys);
            }
        }
    }

    /// <summary>Finds the join of a new user in the second half of the trace, who stays long enough for the test to observe it.</summary>
    private static RoomEvent HalfWay()
    {
        var events = Events().ToList();
        HashSet<string> known = [.. events.Take(events.Count / 2).SelectMany(e => (string?[])[e.Left, e.Joined]).OfType<string>()];
        var index = Enumerable
            .Range(events.Count / 2, events.Count / 2)
            .First(index =>
                events[index].Joined is { } user
                && !known.Contains(user)
                && !events.Skip(index + 1).Take(StayEventsMin).Any(e => e.Left == user)
            );
        return events[index];
    }

    private static ExpectedRooms Expected() => ExpectedRooms.Of(Events());

    private static IEnumerable<RoomEvent> Events() => Rooms2014.Events().TakeWhile(e => e.Day < Days);
}
