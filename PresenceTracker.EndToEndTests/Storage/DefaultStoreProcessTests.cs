namespace PresenceTracker.EndToEndTests.Storage;

/// <summary>The standalone server without <c>--store</c>.</summary>
public sealed class DefaultStoreProcessTests : IDisposable
{
    private const string BanForADay = "api/bans?key=troll&seconds=86400";

    private readonly TestFolder _folder = new();

    [Theory]
    [InlineData("HOME", ".local/state/presence-tracker")]
    [InlineData("STATE_DIRECTORY", "")]
    public async Task A_ban_outlives_a_kill_in_the_file_that_the_start_notice_names(string variable, string below)
    {
        var options = OptionsFor(variable, _folder.FullName);
        await using (var before = await HostProcess.StartAsync(options))
            (await before.Http.PutAsync(BanForADay, null)).EnsureSuccessStatusCode();

        await using var after = await HostProcess.StartAsync(options);

        Assert.Contains("troll", await after.Http.GetStringAsync("api/bans"), StringComparison.Ordinal);
        await after.LogsAsync(Assert.Single(Directory.GetFiles(Path.Combine(_folder.FullName, below), "*.db")));
    }

    [Fact]
    public async Task A_server_that_restarts_on_another_port_names_the_file_with_its_bans()
    {
        await using (var before = await HostProcess.StartAsync(OptionsFor("STATE_DIRECTORY", _folder.FullName)))
            (await before.Http.PutAsync(BanForADay, null)).EnsureSuccessStatusCode();
        var earlier = Assert.Single(Directory.GetFiles(_folder.FullName, "*.db"));

        await using var after = await HostProcess.StartAsync(OptionsFor("STATE_DIRECTORY", _folder.FullName));

        await after.LogsAsync($"its bans and last-seen times are in {earlier}");
    }

    [Fact]
    public async Task Without_a_writable_folder_the_start_fails_with_both_choices_and_none_works()
    {
        var options = OptionsFor("HOME", _folder.Write("not-a-folder", ""));
        await using var failed = HostProcess.Launch(options);
        await failed.LogsAsync("--store none");
        Assert.Equal(1, await failed.ExitedAsync());
        Assert.Contains("--store FILE", failed.Log, StringComparison.Ordinal);

        await using var host = await HostProcess.StartAsync(options with { Arguments = ["--store", "none"] });

        (await host.Http.PutAsync(BanForADay, null)).EnsureSuccessStatusCode();
    }

    public void Dispose() => _folder.Dispose();

    private static HostProcessOptions OptionsFor(string variable, string folder) =>
        new(FreePorts.Take(), FreePorts.Take(), [])
        {
            UsesDefaultStore = true,
            Variables = new Dictionary<string, string>
            {
                ["XDG_STATE_HOME"] = "",
                ["STATE_DIRECTORY"] = "",
                [variable] = folder,
            },
        };
}
