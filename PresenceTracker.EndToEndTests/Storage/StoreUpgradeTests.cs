using static PresenceTracker.Tests.Storage.ReleasedStoreTests;

namespace PresenceTracker.EndToEndTests.Storage;

public sealed class StoreUpgradeTests(PostgresServer server) : IClassFixture<PostgresServer>
{
    [PostgresFact]
    public async Task The_PostgreSQL_tables_of_release_0_5_open_whole()
    {
        var url = await server.CreateDatabaseAsync();
        await PostgresServer.PsqlAsync(url, "-f", Path.Combine(Folder, "release-0.5.0.postgres.sql"));

        await AssertWholeAsync(new PostgreSqlTrackerStore(url));
    }

    [Fact]
    public async Task A_SQLite_file_of_the_previous_release_survives_an_upgrade_and_a_rollback()
    {
        using var folder = new TestFolder();
        await UpgradeAndRollBackAsync(Path.Combine(folder.FullName, "presence.db"));
    }

    [Fact]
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
}
