using Microsoft.Extensions.Time.Testing;

namespace PresenceTracker.Tests.Storage;

/// <summary>
/// Opens the stores that released nodes wrote, and finds every row. The node of 0.5.0 made its decisions at <see cref="Start"/>, saw
/// users leave 2 s later, and stopped after 5 s. Never change its files.
/// </summary>
public sealed class ReleasedStoreTests(PostgresServer server) : IClassFixture<PostgresServer>
{
    private const string Odd = "o'brien\"; -- \\ %_ 😀 e\u0301\n";

    private static readonly DateTimeOffset Start = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Year = TimeSpan.FromDays(365);
    private static readonly string Folder = Path.Combine(Repository.Root, "PresenceTracker.Tests", "Data", "Stores");

    [Fact]
    public async Task The_SQLite_file_of_release_0_5_opens_whole()
    {
        using var folder = new TestFolder();
        var file = Path.Combine(folder.FullName, "presence.db");
        File.Copy(Path.Combine(Folder, "release-0.5.0.sqlite"), file);

        // That node also stored a time for the presence that represented a ban.
        await AssertWholeAsync(new SqliteTrackerStore(file), "banned:pardoned");
    }

    [PostgresFact]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task The_PostgreSQL_tables_of_release_0_5_open_whole()
    {
        var url = await server.CreateDatabaseAsync();
        await PostgresServer.PsqlAsync(url, "-f", Path.Combine(Folder, "release-0.5.0.postgres.sql"));

        await AssertWholeAsync(new PostgreSqlTrackerStore(url));
    }

    [Fact]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task A_SQLite_file_of_the_previous_release_survives_an_upgrade_and_a_rollback()
    {
        using var folder = new TestFolder();
        await UpgradeAndRollBackAsync(Path.Combine(folder.FullName, "presence.db"));
    }

    [LongFact]
    public async Task The_PostgreSQL_tables_of_the_previous_release_survive_an_upgrade_and_a_rollback() =>
        await UpgradeAndRollBackAsync(await server.CreateDatabaseAsync());

    /// <summary>Each Host runs alone, must find all that the ones before it have stored, and adds to it.</summary>
    private static async Task UpgradeAndRollBackAsync(string store)
    {
        using var previous = HostFolder.OfRelease(Releases.Previous);
        var stored = new Dictionary<string, string>();
        foreach (var (index, program) in new[] { previous.Program, HostProcessOptions.CurrentProgram, previous.Program }.Index())
        {
            await using var host = await HostProcess.StartAsync(new HostProcessOptions("--store", store) { Program = program });
            foreach (var (path, answer) in stored)
                Assert.Equal(answer, await host.Http.GetStringAsync(path));

            var (troll, pardoned, left) = ($"api/bans?key=troll{index}", $"api/bans?key=pardoned{index}", $"left{index}");
            foreach (var ban in new[] { troll, $"{troll}&topic=room", pardoned })
                (await host.Http.PutAsync($"{ban}&seconds=3600&reason=spam", content: null)).EnsureSuccessStatusCode().Dispose();
            (await host.Http.DeleteAsync(pardoned)).EnsureSuccessStatusCode().Dispose();
            await host.PutAsync("room", left);
            await host.DeleteAsync("room", left);
            foreach (var path in new[] { troll, pardoned, $"api/keys/{left}" })
                stored[path] = await host.Http.GetStringAsync(path);
            Assert.Equal((2, 0), ((int)JsonNode.Parse(stored[troll])!["count"]!, (int)JsonNode.Parse(stored[pardoned])!["count"]!));
            Assert.NotNull(JsonNode.Parse(stored[$"api/keys/{left}"])!["lastSeen"]);

            host.Terminate();
            await host.AssertCleanExitAsync();
        }
    }

    private static async Task AssertWholeAsync(ITrackerStore store, params string[] otherKeys)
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
