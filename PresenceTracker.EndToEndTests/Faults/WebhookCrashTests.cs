using PresenceTracker.Tests.Host;

namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>Webhooks, the event stream and last-seen times when one of three Hosts is killed.</summary>
public sealed class WebhookCrashTests
{
    private const int Users = 30;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Every_event_reaches_the_receiver_when_a_Host_crashes()
    {
        await using var backend = await WebhookBackend.StartAsync();

        // The leases stand in for connections, which end with their Host.
        await using var cluster = await HostCluster.StartAsync(3, [.. backend.Arguments, "--api-key", "secret", "--lease-handover=false"]);
        foreach (var host in cluster.Hosts)
            host.Http.DefaultRequestHeaders.Authorization = new("Bearer", "secret");
        var (a, b, c) = (cluster.Hosts[0], cluster.Hosts[1], cluster.Hosts[2]);
        await Eventually.HoldsAsync("all reporters to agree", WaitTimeout, async () =>
        {
            // While a node is new, other nodes duplicate its events. Wait until every reporter has no backlog and the same "view", a
            // checksum of the nodes that it knows.
            var seen = await Task.WhenAll(
                cluster.Hosts.Select(host => host.Http.GetStringAsync("api/presences?topic=presence%3Ahandlers"))
            );
            var views = seen.SelectMany(nodes => nodes.Split("\"view\":").Skip(1)).Select(rest => rest[..rest.IndexOf('}')]).Distinct();
            return views.Count() == 1 && seen.All(nodes => nodes.Split("behindSeconds\":0").Length == 1 + cluster.Hosts.Count)
                ? null
                : string.Join('\n', seen);
        });
        await using var events = await EventReader.OpenAsync(b.Http, "/api/events?prefix=room:");
        Assert.Equal("synced", (await events.NextAsync())?.EventType);

        for (var n = 0; n < Users; n++)
            await cluster.Hosts[n % 3].PutAsync($"room:{n}", $"user {n}", lease: "10m");
        await WaitForEventsAsync(backend, "joined", Keys("user"));
        Assert.Equal(Users, backend.Events.Count);

        // A Host may report its own joins before it has replicated them.
        for (var n = 0; n < Users; n += 3)
            await HostCluster.WaitForKeysAsync([b, c], $"room:{n}", $"user {n}");
        await a.KillAsync();
        var killed = DateTimeOffset.UtcNow;

        // Some of these topics are still assigned to the killed Host.
        for (var n = 0; n < Users; n++)
            await (n % 2 == 0 ? b : c).PutAsync($"room:{n}", $"guest {n}", lease: "10m");
        await WaitForEventsAsync(backend, "joined", Keys("guest"));
        var gone = Keys("user").Where((_, n) => n % 3 == 0).ToList();
        await WaitForEventsAsync(backend, "left", gone);
        Assert.All(backend.Events.Where(change => (string)change["event"]! == "left"), change =>
            Assert.Equal("nodeDown", (string)change["reason"]!)
        );

        // Repeated events keep their ids. The joins that follow the reset for the crash have new ones.
        var originals = backend.Events.Where(change =>
            backend.Resets.Select(TimeOf).All(reset => reset < killed || TimeOf(change) <= reset) || (string)change["event"]! == "left"
        );
        Assert.Equal((2 * Users) + gone.Count, originals.Select(change => (string)change["id"]!).Distinct().Count());
        await Expect.UntilAsync(
            () => backend.Resets.Any(reset => TimeOf(reset) > killed) && backend.Online.Count == (2 * Users) - gone.Count,
            "the reset and the joins that follow it"
        );

        var streamed = new HashSet<(string, string)>();
        while (streamed.Count < (2 * Users) + gone.Count)
        {
            var next = (await events.NextAsync())!.Value;
            Assert.True(streamed.Add((next.EventType, (string)JsonNode.Parse(next.Data)!["key"]!)), "The stream repeated an event.");
        }

        Assert.Equal(backend.KindsAndKeys.Distinct().Order(), streamed.Order());

        // The webhook and the stream do not show that the third Host has processed this leave.
        await Eventually.HoldsAsync("user 0 to be offline with a last seen time", WaitTimeout, async () =>
        {
            var key = (await c.Http.GetFromJsonAsync<JsonObject>("api/keys/user%200"))!;
            return key["topics"]!.AsArray().Count == 0 && key["lastSeen"] is not null ? null : key.ToJsonString();
        });
        var seen = await c.Http.GetFromJsonAsync<JsonObject>("api/keys/user%200");
        Assert.Empty(seen!["topics"]!.AsArray());
        Assert.InRange(seen["lastSeen"]!.GetValue<DateTimeOffset>(), killed.AddSeconds(-1), DateTimeOffset.UtcNow);
    }

    private static DateTimeOffset TimeOf(JsonObject change) => change["at"]!.GetValue<DateTimeOffset>();

    private static List<string> Keys(string kind) => [.. Enumerable.Range(0, Users).Select(n => $"{kind} {n}")];

    private static Task WaitForEventsAsync(WebhookBackend backend, string what, List<string> keys) =>
        Eventually.HoldsAsync($"all {what}", WaitTimeout, () =>
        {
            var missing = keys.Except(backend.KindsAndKeys.Where(change => change.Event == what).Select(change => change.Key)).ToList();
            return Task.FromResult(missing.Count == 0 ? null : $"missing: {string.Join(", ", missing)}");
        });
}
