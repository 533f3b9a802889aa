using PresenceTracker.Simulator.Histories;

namespace PresenceTracker.Tests.Leases;

/// <summary>What a backend sees of a lease's order, and of a silent bystander, through the HTTP API.</summary>
public sealed class LeaseHttpTests : LeaseClusterTest
{
    private const string AbsentKey = "/api/presences?key=absent";

    private static readonly string AbsentLease = WebServer.PathOf(Room, "absent", "");

    [Fact]
    public async Task The_second_put_through_another_server_decides_the_meta_and_the_visibility()
    {
        var one = await StartServerAsync(seed: null, SlowPushes);
        var other = await StartServerAsync(one.Tracker, SlowPushes);
        await Time.AdvanceAsync(Seconds(3));
        (HubApp, HubApp, bool)[] cases = [(one, other, true), (one, other, false), (other, one, true), (other, one, false)];

        foreach (var (index, (first, second, hides)) in cases.Index())
        {
            var key = $"user{index}";
            await Time.RunAsync(first.PutAsync(Room, $"opens-the-window{index}"));
            RecordedCall[] calls = [await PutAsync(first, key, """{"n":1}""", !hides), await PutAsync(second, key, """{"n":2}""", hides)];
            await Time.AdvanceAsync(Seconds(5));

            Assert.All([one.Tracker, other.Tracker], node =>
            {
                var listed = node.GetByKey(key).Concat(node.GetInvisibleByKey(key));
                Assert.Null(LeaseOrderRule.FindViolation(calls, [.. listed.Select(it => new ShownLease($"{it.Meta}", it.IsInvisible))]));
            });
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_put_without_a_duration_renews_a_lease_for_the_duration_that_it_has(bool throughAnotherServer)
    {
        var one = await StartServerAsync(seed: null);
        var other = await StartServerAsync(one.Tracker);
        await Time.RunAsync(one.PutAsync(Room, "ann", """{"n":1}""", "?lease=100s"));
        await Time.AdvanceAsync(Seconds(10));

        await Time.RunAsync((throughAnotherServer ? other : one).PutAsync(Room, "ann", """{"n":2}""", ""));
        await Time.RunAsync(one.PutAsync(Room, "new", "{}", ""));

        await Time.AdvanceAsync(Seconds(98));
        Assert.Equal("""ann {"n":2}""", Assert.Single(other.Tracker.List(Room).Select(listed => $"{listed.Key} {listed.Meta}")));
        await Time.AdvanceAsync(Seconds(4));
        Assert.Empty(other.Tracker.List(Room));
    }

    [Fact]
    public async Task An_absent_lease_returns_404_and_an_absent_key_200_while_a_link_is_broken()
    {
        var (server, silent) = await StartWithBrokenLinkAsync();
        Assert.Equal(HttpStatusCode.NotFound, (await DeleteAsync(server, AbsentLease, Seconds(1.1))).Status);

        for (var elapsed = 0; elapsed < 45; elapsed += 5)
        {
            Assert.Equal(HttpStatusCode.NotFound, (await DeleteAsync(server, AbsentLease, AtOnce)).Status);
            Assert.Equal(Unanswered(silent), await DeleteAsync(server, AbsentKey, AtOnce));
            await Time.AdvanceAsync(Seconds(5));
        }
    }

    [Fact]
    public async Task A_removal_of_an_absent_key_returns_200_and_names_the_silent_node()
    {
        var (server, silent) = await StartWithBrokenLinkAsync();

        Assert.Equal(Unanswered(silent), await DeleteAsync(server, AbsentKey, Seconds(1.1)));
        Assert.Equal(Unanswered(silent), await DeleteAsync(server, AbsentKey, AtOnce));
    }

    [Fact]
    public async Task A_removal_returns_503_while_a_silent_node_holds_a_listed_presence_and_applies_later()
    {
        var (server, silent) = await StartWithBrokenLinkAsync();
        await Time.RunAsync(silent.TrackAsync(Room, "ann", LongLease));
        await Time.UntilAsync(() => server.Tracker.IsOnline("ann"));

        var (status, body) = await DeleteAsync(server, "/api/presences?key=ann", Seconds(3.1));
        InMemoryTransport.Of(server.Tracker).Heal(InMemoryTransport.Of(silent));

        Assert.Equal(HttpStatusCode.ServiceUnavailable, status);
        Assert.Equal([silent.Self.Address], JsonNode.Parse(body)!["unanswered"]!.AsArray().GetValues<string>());
        await Time.UntilAsync(() => !server.Tracker.IsOnline("ann"));
    }

    private static (HttpStatusCode, string) Unanswered(Tracker silent) =>
        (HttpStatusCode.OK, $$"""{"ended":0,"unanswered":["{{silent.Self.Address}}"]}""");

    // The other nodes reach both ends of the link, so neither is marked down.
    private async Task<(HubApp Server, Tracker Silent)> StartWithBrokenLinkAsync()
    {
        var (seed, _, silent) = await StartAsync();
        var server = await StartServerAsync(seed);
        await Time.AdvanceAsync(Seconds(3));
        InMemoryTransport.Of(server.Tracker).Partition(InMemoryTransport.Of(silent));
        return (server, silent);
    }

    private Task<HubApp> StartServerAsync(Tracker? seed, string hocon = "") =>
        StartAppAsync(services =>
        {
            WebServer.UseDefaultForwardingTimeout(services);
            services.Configure<PresenceTrackerOptions>(options =>
            {
                options.Hocon += hocon;
                if (seed is not null)
                    options.Seeds.Add(seed.Self.Address);
            });
        });

    private async Task<RecordedCall> PutAsync(HubApp server, string key, string meta, bool isInvisible)
    {
        await Time.AdvanceAsync(TimeSpan.FromMilliseconds(1));
        var began = Time.GetElapsedTime(0);
        await Time.RunAsync(server.PutAsync(Room, key, meta, $"?lease=1h&invisible={isInvisible}"));
        return new RecordedCall($"PUT {meta}", began, Time.GetElapsedTime(0))
        {
            IsListed = true,
            Meta = meta,
            IsInvisible = isInvisible,
        };
    }

    private async Task<(HttpStatusCode Status, string Body)> DeleteAsync(HubApp server, string path, TimeSpan limit)
    {
        using var response = await WithinAsync(limit, server.Http.DeleteAsync(path));
        return (response.StatusCode, await response.Content.ReadAsStringAsync());
    }
}
