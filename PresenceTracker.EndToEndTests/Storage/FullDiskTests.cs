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
}
