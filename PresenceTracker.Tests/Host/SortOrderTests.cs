using System.Net.Http.Json;

namespace PresenceTracker.Tests.Host;

/// <summary>Unicode collation needs a Host process, because the tests themselves run with invariant globalization.</summary>
[Trait(Suite.Name, Suite.Integration)]
public sealed class SortOrderTests
{
    [Fact]
    public async Task Names_sort_by_Unicode_collation_and_are_found_by_each_of_their_prefixes()
    {
        string[] names =
        [
            "Åsa",
            "Jo 李",
            "Łukasz",
            "Strauß",
            "Zoe",
            "Οδυσσέας",
            "Євген",
            "Іван",
            "Јован",
            "Милан",
            "Юлія",
            "پریسا",
            "مریم",
            "김민준",
            "アキラ",
            "さくら",
            "李明",
        ];
        await using var host = await HostProcess.StartAsync("--hub-sort-by", "name");
        await PutAsync(host, names);

        Assert.Equal(names, await SearchAsync(host, ""));
        foreach (var name in names)
        {
            for (var length = 1; length <= name.Length; length++)
                Assert.Equal([name], await SearchAsync(host, name[..length]));
        }

        foreach (var typed in (string[])["asa", "A\u030A", "LUK", "strauss", "ｚｏ", "ΟΔΥΣΣΕΑΣ", "іВ", "あき", "ｱｷ", "기"])
            Assert.True(await SearchAsync(host, typed) is [_], $"'{typed}' must find one name.");
        Assert.Empty(await SearchAsync(host, new string('\uFDFA', 256)));
        await LogsAsync(host, "with Unicode collation (culture default");
    }

    [Fact]
    public async Task A_culture_changes_the_order_and_which_letters_match()
    {
        await using var host = await HostProcess.StartAsync("--hub-sort-by", "name", "--hub-sort-culture", "sv-SE");
        await PutAsync(host, "Åsa", "Axel", "Zoe");

        Assert.Equal(["Axel", "Zoe", "Åsa"], await SearchAsync(host, ""));
        Assert.Equal(["Axel"], await SearchAsync(host, "a"));
    }

    [ProgramFact("ldd", "libc-bin")]
    public async Task Without_ICU_the_Host_starts_and_reports_its_order()
    {
        // Linux's loader finds these empty files first, and fails.
        using var folder = new TestFolder();
        foreach (var version in Enumerable.Range(50, 50))
            await File.WriteAllBytesAsync(Path.Combine(folder.FullName, $"libicuuc.so.{version}"), []);
        var options = new HostProcessOptions(FreePorts.Take(), FreePorts.Take(), [], "--hub-sort-by", "name")
        {
            Variables = new Dictionary<string, string> { ["LD_LIBRARY_PATH"] = folder.FullName },
        };

        await using var host = HostProcess.Launch(options);
        await host.ReadyAsync();
        await PutAsync(host, "Åsa", "Axel", "Zoe");

        Assert.Equal(["Åsa", "Axel"], await SearchAsync(host, "a"));
        await LogsAsync(host, "in code point order");
    }

    private static Task LogsAsync(HostProcess host, string text) =>
        Expect.UntilAsync(() => host.Log.Contains(text, StringComparison.Ordinal), $"'{text}' in the log", () => host.Log);

    private static Task PutAsync(HostProcess host, params string[] names) =>
        Task.WhenAll(names.Select(name => host.PutAsync("room", name, "5m", JsonSerializer.Serialize(new { name }))));

    private static async Task<string[]> SearchAsync(HostProcess host, string prefix)
    {
        var path = WebServer.PathOf("room", $"presences?limit=50&prefix={Uri.EscapeDataString(prefix)}");
        return [.. (await host.Http.GetFromJsonAsync<JsonObject>(path))!.Select(entry => entry.Key)];
    }
}
