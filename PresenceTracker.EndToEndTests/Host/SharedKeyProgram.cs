using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Views.Search;

namespace PresenceTracker.EndToEndTests.Host;

/// <summary>
/// Prints what writes allocate on a key with few presences, and on one with many. It needs a process of its own, so that it can count the
/// allocations of all threads.
/// </summary>
internal static class SharedKeyProgram
{
    public const string Name = "shared-key";
    public const int Many = 20_000;

    private const int Few = 500;
    private const int Repeats = 15;

    public static async Task<int> RunAsync()
    {
        Console.WriteLine($"ICU: {Collation.UsesIcu}");
        await MeasureViewsAsync();
        await MeasureLimitsAsync("topic limit", number => Owner.Connection($"{number}"), options => options.TopicsPerKeyMax = 2);
        await MeasureLimitsAsync("connection limit", LeaseOf, options => options.ConnectionsPerKeyMax = 2);
        await MeasureLimitsAsync("closing the oldest", LeaseOf, options =>
            (options.ConnectionsPerKeyMax, options.ConnectionsPerKeyPolicy) = (2, ConnectionsPerKeyPolicy.CloseOldest)
        );
        await MeasureRejectionAsync();
        return 0;
    }

    private static Owner LeaseOf(int number) => Owner.Lease(TimeSpan.FromHours(1), $"{number}");

    private static async Task MeasureViewsAsync()
    {
        await using var app = await StartAsync(LeaseOf, configure: null);
        var tracker = app.Tracker;
        var views = new Dictionary<string, ViewSubscription[]>();
        foreach (var key in (string[])["few", "many"])
        {
            var page = ViewQuery.ForPage(key, offset: 0, limit: 1, sortBy: "name").WithGroupBy("role");
            ViewQuery[] queries = [page.WithAnchor(key), page.WithPrefix("gast"), page.WithSearch("gast"), ViewQuery.ForKeys(key, [key])];
            views[key] = await Task.WhenAll(queries.Select(query => tracker.SubscribeViewAsync(query)));
        }

        await MeasureViewedAsync("join", (key, number) => tracker.TrackAsync(key, key, LeaseOf(Many + number), MetaOf(number)));

        // Each of these changes the key's lowest name.
        await MeasureViewedAsync("update", (key, number) => tracker.UpdateAsync(key, key, LeaseOf(number), MetaOf(Repeats - number, "0")));
        await MeasureViewedAsync("leave", (key, number) => tracker.UntrackAsync(key, key, LeaseOf(Repeats - 1 - number)));
        await MeasureAsync("send over HTTP", async (key, _) =>
        {
            using var response = await app.Http.PostAsync(WebServer.PathOf(key, $"messages?user={key}"), new StringContent("1"));
            response.EnsureSuccessStatusCode();
        });
        await MeasureAsync("catching up, with the key shown and hidden", async (key, number) =>
        {
            var before = tracker.List(key);
            await tracker.UntrackAsync(key, key, LeaseOf(Many + number));
            Assert.Single(TopicDiff.Between(before, tracker.List(key)).Events);
            Assert.Empty(HiddenKeys.Of([key]).Filter(before));
        });

        Task MeasureViewedAsync(string name, Func<string, int, Task> write) =>
            MeasureAsync($"{name} with open views", async (key, number) =>
            {
                await write(key, number);
                foreach (var view in views[key])
                {
                    var shown = view.Diffs().Select(diff => diff.After.Entries.Single().Presences);
                    await shown.FirstAsync(presences => presences == tracker.GetByKey(key, key)).AsTask().InTime();
                }
            });
    }

    private static async Task MeasureLimitsAsync(string name, Func<int, Owner> ownerOf, Action<PresenceHubOptions> configure)
    {
        await using var app = await StartAsync(ownerOf, configure);
        await MeasureAsync($"join with {name}", async (key, _) =>
        {
            await using var client = await SignalRClient.ConnectAsync(app);
            await client.JoinAsync("lobby", key);
            await client.CallAsync("Leave", "lobby");
        });
    }

    private static async Task MeasureRejectionAsync()
    {
        await using var app = await StartAsync(LeaseOf, options => options.TopicsPerKeyMax = 1);
        await MeasureAsync("join over the topic limit", async (key, _) =>
        {
            await using var client = await SignalRClient.ConnectAsync(app);
            await client.AssertRejectedAsync("TopicsPerKeyMax", "Join", "lobby", key, null);
        });
    }

    /// <summary>Starts a server on which the keys "few" and "many" are each in the topic of that name.</summary>
    private static async Task<HubApp> StartAsync(Func<int, Owner> ownerOf, Action<PresenceHubOptions>? configure)
    {
        var app = await HubApp.StartInMemoryAsync(map: HubApp.SignInByQuery, configure: configure, authorizer: new OpenAuthorizer());
        foreach (var (key, count) in new[] { ("few", Few), ("many", Many) })
        {
            foreach (var numbers in Enumerable.Range(0, count).Chunk(1_000))
                await app.Tracker.TrackManyAsync([
                    .. numbers.Select(number => new TrackRequest(key, key, ownerOf(number), MetaOf(number))),
                ]);
        }

        return app;
    }

    private static Meta MetaOf(int number, string start = "1") => Metas.From(new { name = $"Gäst {start}{number:d5}", role = number % 3 });

    private static async Task MeasureAsync(string name, Func<string, int, Task> write)
    {
        Console.WriteLine(JsonSerializer.Serialize(new WriteCost(name, await MedianBytesAsync("few"), await MedianBytesAsync("many"))));

        // The median leaves out the first call, which fills caches, and the node's periodic work.
        async Task<long> MedianBytesAsync(string key)
        {
            var bytes = new long[Repeats];
            for (var number = 0; number < Repeats; number++)
            {
                var before = GC.GetTotalAllocatedBytes(precise: true);
                await write(key, number);
                bytes[number] = GC.GetTotalAllocatedBytes(precise: true) - before;
            }

            return bytes.Order().ElementAt(Repeats / 2);
        }
    }
}

internal sealed record WriteCost(string Write, long BytesWithFew, long BytesWithMany);
