using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Storage;

/// <summary>
/// Opens the stores that released nodes wrote, and finds every row. Each node made its decisions at <see cref="Start"/>, saw
/// users leave 2 s later, and stopped after 5 s. Never change their files.
/// </summary>
public sealed class ReleasedStoreTests
{
    private const string Odd = "o'brien\"; -- \\ %_ 😀 e\u0301\n";

    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);
    internal static readonly string Folder = Path.Combine(Repository.Root, "PresenceTracker.Tests", "Data", "Stores");

    [Theory]
    [InlineData("0.5.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    [InlineData("0.8.0")]
    [InlineData("0.9.0")]
    [InlineData("0.10.0")]
    [InlineData("0.11.0")]
    public async Task The_SQLite_file_of_a_release_opens_whole(string release)
    {
        using var folder = new TestFolder();
        var file = Path.Combine(folder.FullName, "presence.db");
        File.Copy(Path.Combine(Folder, $"release-{release}.sqlite"), file);

        // Those nodes also stored a time for the presence that represented a ban.
        await AssertWholeAsync(new SqliteTrackerStore(file), "banned:pardoned");
    }

    internal static async Task AssertWholeAsync(ITrackerStore store, params string[] otherKeys)
    {
        var clock = new FakeTimeProvider(Start.AddHours(1));
        await using var node = await PresenceNode
            .StartAsync(
                new()
                {
                    InMemory = true,
                    Store = store,
                    TimeProvider = clock,
                }
            )
            .InTime();

        (string Key, string? Topic, TimeSpan? Length, string Reason)[] bans =
        [
            ("troll", null, Year, "spam"),
            ("heckler", "room:1", 2 * Year, ""),
            (Odd, Odd, Year, Odd),
            ("a\0b", "room:\0", Year, "x\0y"),
            ("pardoned", null, null, ""),
            ("pardoned", "room:1", null, ""),
        ];
        Assert.Equal(
            bans.Select(ban => (ban.Key, ban.Topic, (Start + ban.Length)?.UtcTicks ?? 0, ban.Reason)).ToHashSet(),
            (await store.ReadBansAsync(0, default)).Select(ban => (ban.Key, ban.Topic, ban.Until, ban.Reason)).ToHashSet()
        );
        Assert.All(bans, ban =>
            Assert.Equal(ban.Length is null ? null : ban.Reason, node.Tracker.FindBan(ban.Topic ?? "any", ban.Key)?.Reason)
        );

        string[] keys = ["left", Odd, "a\0b", "online", "forgotten"];
        var (left, stopped) = (Start.AddSeconds(2), Start.AddSeconds(5));
        Assert.Equal([left, left, left, stopped, null], keys.Select(node.Tracker.LastSeen));
        Assert.Equal(
            keys.Concat(otherKeys).Order(StringComparer.Ordinal),
            (await store.ReadRecentLastSeenAsync(100, default)).Select(row => row.Key).Order(StringComparer.Ordinal)
        );
    }
}
