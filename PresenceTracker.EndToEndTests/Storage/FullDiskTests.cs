namespace PresenceTracker.EndToEndTests.Storage;

public sealed class FullDiskTests
{
    [NamespaceFact]
    public async Task A_full_disk_is_named_and_the_store_works_again_when_there_is_room()
    {
        using var folder = new TestFolder();
        var file = Path.Combine(folder.FullName, "my presence.db");
        await ConsoleProcess.ExecuteAsync("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", folder.FullName);
        ITrackerStore store = new SqliteTrackerStore(file);
        try
        {
            var filler = Path.Combine(folder.FullName, "filler");
            Func<Task>[] calls =
            [
                () => store.OpenAsync("presence", default),
                () => store.MergeBansAsync([new("troll", null, 1, 2, "", 2, 0)], default),
            ];
            foreach (var call in calls)
            {
                await store.CloseAsync();
                await ConsoleProcess.ExecuteAsync("sh", "-c", $"! cat /dev/zero >'{filler}'");
                var error = await Assert.ThrowsAsync<IOException>(call);
                Assert.Contains($"disk of the store {file} is full", error.Message, StringComparison.Ordinal);
                File.Delete(filler);
                await call();
            }
        }
        finally
        {
            await store.CloseAsync();
            await ConsoleProcess.ExecuteAsync("umount", "--lazy", folder.FullName);
        }
    }

    [NamespaceFact]
    public async Task A_server_that_restarts_on_a_full_disk_serves_with_its_bans()
    {
        using var folder = new TestFolder();
        var options = new HostProcessOptions("--store", Path.Combine(folder.FullName, "presence.db"));
        await ConsoleProcess.ExecuteAsync("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", folder.FullName);
        try
        {
            await using (var before = await HostProcess.StartAsync(options))
            {
                (await before.Http.PutAsync("api/bans?key=troll&seconds=600", null)).EnsureSuccessStatusCode();
                before.Terminate();
                await before.AssertCleanExitAsync();
            }

            await ConsoleProcess.ExecuteAsync("sh", "-c", $"! cat /dev/zero >'{Path.Combine(folder.FullName, "filler")}'");
            await using var after = await HostProcess.StartAsync(options);

            Assert.Contains("troll", await after.Http.GetStringAsync("api/bans"), StringComparison.Ordinal);
            await after.PutAsync("room", "ann");
            await after.LogsAsync("is full");
        }
        finally
        {
            await ConsoleProcess.ExecuteAsync("umount", "--lazy", folder.FullName);
        }
    }
}
