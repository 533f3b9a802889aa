namespace PresenceTracker.Tests.Storage;

/// <summary>What every <see cref="ITrackerStore"/> must do. Each check needs an empty database.</summary>
/// <param name="connect">Returns a new store on that database.</param>
internal sealed class StoreContract(Func<ITrackerStore> connect) : IAsyncDisposable
{
    private const string Cluster = "presence";

    private static readonly string[] Keys =
    [
        "a",
        "A",
        "a ",
        "a\0",
        "a\0b",
        "o'brien\"; --",
        "😀",
        "\u00e9",
        "e\u0301",
        "%_\\",
        "1",
        "01",
        "\uFEFFa",
    ];

    private readonly ITrackerStore _store = connect();

    public async Task TextRoundTripsAsync()
    {
        await _store.OpenAsync(Cluster, default);
        string?[] topics = [null, "", "a", "a\0", new Random(1).GetHexString(4_000)];
        var bans = Keys.SelectMany(key => topics.Select(topic => new StoredBan(key, topic, 1, 2, key, 3, 4))).ToList();
        var times = Keys.Select((key, index) => new StoredLastSeen(key, index, DateTimeOffset.MaxValue.UtcTicks - index, false)).ToList();

        AssertSame(bans, await _store.MergeBansAsync(bans, default));
        await _store.MergeLastSeenAsync(node: -1, heartbeat: 1, times, default);
        await _store.CloseAsync();
        await _store.OpenAsync(Cluster, default);

        AssertSame(bans, await _store.ReadBansAsync(0, default));
        AssertSame(times, await _store.ReadRecentLastSeenAsync(100, default));
        foreach (var time in times)
            Assert.Equal([time], await _store.ReadLastSeenAsync([time.Key, "unknown"], default));
    }

    public async Task ConcurrentNodesConvergeAsync()
    {
        var random = new Random(1);
        var writers = Enumerable
            .Range(1, 6)
            .Select(node =>
                (
                    Node: node,
                    Bans: Shuffled()
                        .Select(key => new StoredBan(key, null, Small(), Small(), $"{Small()}", random.Next(99), Small()))
                        .ToList(),
                    Times: Shuffled().Select(key => new StoredLastSeen(key, Small(), random.Next(4), false)).ToList()
                )
            )
            .ToList();

        await Task.WhenAll(
            writers.Select(async writer =>
            {
                var store = connect();
                await store.OpenAsync(Cluster, default);
                await store.MergeBansAsync(writer.Bans, default);
                await store.MergeLastSeenAsync(writer.Node, heartbeat: 9, writer.Times, default);
                await store.CloseAsync();
            })
        );

        var bans = writers
            .SelectMany(writer => writer.Bans)
            .GroupBy(ban => ban.Key)
            .Select(all =>
                all.MaxBy(ban => (ban.Stamp, ban.Until, ban.UnstampedUntil, ban.Reason))! with
                {
                    KeepUntil = all.Max(ban => ban.KeepUntil),
                }
            );
        var times = writers
            .SelectMany(writer => writer.Times)
            .GroupBy(time => time.Key)
            .Select(all => all.MaxBy(time => (time.Rank, time.At == 0, time.At)));
        AssertSame(bans, await _store.MergeBansAsync(writers[0].Bans, default));
        AssertSame(times, await _store.ReadLastSeenAsync(Keys, default));

        int Small() => random.Next(2);
        IEnumerable<string> Shuffled() => Keys.OrderBy(_ => random.Next());
    }

    public async Task HeartbeatDatesOnlineRowsAsync()
    {
        await _store.OpenAsync(Cluster, default);
        await _store.MergeLastSeenAsync(1, heartbeat: 10, [new("stays", 5, 10, true), new("leaves", 5, 10, true)], default);
        await _store.MergeLastSeenAsync(1, heartbeat: 30, [new("leaves", 4, 15, false)], default);
        await _store.MergeLastSeenAsync(1, heartbeat: 20, [], default);
        await _store.MergeLastSeenAsync(
            2,
            heartbeat: 25,
            [new("stays", 4, 25, false), new("other", 9, 9, true), new("old", 1, 1, false)],
            default
        );

        StoredLastSeen[] expected = [new("stays", 5, 30, true), new("leaves", 4, 15, false)];
        AssertSame(expected, await _store.ReadLastSeenAsync(["stays", "leaves"], default));
        AssertSame(expected, await _store.ReadRecentLastSeenAsync(1, default));
    }

    public async Task OnlyExpiredRowsAreDeletedAsync()
    {
        await _store.OpenAsync(Cluster, default);
        StoredBan[] kept =
        [
            new("banned", null, 1, 60, "", 60, 0),
            new("lifted", null, 1, 0, "", 60, 0),
            new("recent", null, 50, 0, "", 0, 0),
        ];
        await _store.MergeBansAsync([.. kept, new("expired", null, 1, 49, "", 49, 0)], default);
        await _store.MergeLastSeenAsync(
            1,
            heartbeat: 49,
            [.. Enumerable.Range(0, 10_001).Select(i => new StoredLastSeen($"{i}", 1, 1, i % 2 == 0))],
            default
        );
        await _store.MergeLastSeenAsync(
            2,
            heartbeat: 50,
            [new("online", 1, 1, true), new("erased", 50, 0, false), new("left", 1, 50, false)],
            default
        );
        AssertSame(kept, await _store.ReadBansAsync(50, default));

        Assert.True(await _store.DeleteExpiredAsync(50, default));
        Assert.False(await _store.DeleteExpiredAsync(50, default));

        AssertSame(kept, await _store.ReadBansAsync(0, default));
        AssertSame(["online", "erased", "left"], (await _store.ReadRecentLastSeenAsync(100, default)).Select(row => row.Key));
        Assert.Empty(await _store.ReadLastSeenAsync(["0", "1", "10000"], default));
    }

    /// <summary>Expects the database to hold the provider's file in <c>Data/Stores</c>. Never change those files.</summary>
    public async Task Version1OpensAsync()
    {
        const long Time = 639_000_000_000_000_000;
        await _store.OpenAsync(Cluster, default);

        AssertSame(
            [new("troll😀", null, Time, 2 * Time, "it's spam", 2 * Time, 0), new("a\0b", "room:1", Time, 0, "", Time + 1, 7)],
            await _store.ReadBansAsync(0, default)
        );
        AssertSame(
            [new("left", Time, Time - 1, false), new("erased", Time, 0, false), new("online", Time, Time + 5, true)],
            await _store.ReadRecentLastSeenAsync(10, default)
        );
    }

    public async Task AssertRejectedAsync(string cause, string cluster = Cluster) =>
        Assert.Contains(
            cause,
            (await Assert.ThrowsAsync<InvalidStoreException>(() => _store.OpenAsync(cluster, default))).Message,
            StringComparison.Ordinal
        );

    public async ValueTask DisposeAsync() => await _store.CloseAsync();

    private static void AssertSame<T>(IEnumerable<T> expected, IEnumerable<T> actual) =>
        Assert.Equal(
            expected.OrderBy(row => JsonSerializer.Serialize(row), StringComparer.Ordinal),
            actual.OrderBy(row => JsonSerializer.Serialize(row), StringComparer.Ordinal)
        );
}
