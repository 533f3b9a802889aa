namespace PresenceTracker.EndToEndTests.Cluster;

/// <summary>A server starts in Production while another process holds the default node port.</summary>
public sealed class DefaultPortTests : WebServerTest
{
    // A private loopback address keeps these nodes away from others on this machine.
    private static readonly string OwnLoopback = $"127.41.{Environment.ProcessId / 250 % 250}.{(Environment.ProcessId % 250) + 1}";

    [Fact]
    public async Task Overlapping_replacements_of_the_first_of_two_servers_keep_one_list()
    {
        var first = await StartAsync();
        var second = await StartSecondAsync();
        await second.PutAsync(Room, "carol", "10m");
        (await first.Http.PutAsync("api/bans?key=troll&seconds=600", null)).EnsureSuccessStatusCode();

        var onFreePort = await StartAsync();
        Assert.Contains("troll", await onFreePort.Http.GetStringAsync("api/bans"), StringComparison.Ordinal);
        await first.KillAsync();
        await onFreePort.PutAsync(Room, "ann", "10m");
        var onDefaultPort = await StartAsync();

        await HostCluster.WaitForKeysAsync([second, onFreePort, onDefaultPort], Room, "ann", "carol");
    }

    [Theory]
    [InlineData("folder")]
    [InlineData("release")]
    [InlineData("key")]
    [InlineData("cluster")]
    public async Task A_server_stays_apart_from_another_application(string difference)
    {
        using var other = difference == "release" ? HostFolder.OfRelease(Releases.Previous) : new HostFolder("{}");
        var holder = await (
            difference switch
            {
                "key" => StartAsync(null, "--api-key", "the key of another application"),
                "cluster" => StartAsync(null, "--cluster-name", "other"),
                _ => StartAsync(other.Program),
            }
        );

        var server = await StartAsync();

        Assert.Single(await server.NodeStatesAsync());
        Assert.False(holder.HasExited);
    }

    [Fact]
    public async Task A_copy_in_another_folder_does_not_start_beside_a_cluster()
    {
        using var copy = new HostFolder("{}");
        await StartAsync();
        await StartSecondAsync();

        var server = DisposeAfterTest(HostProcess.Launch(OptionsFor(copy.Program, [])));

        Assert.Equal(1, await server.ExitedAsync());
        Assert.Contains("node port", server.Log, StringComparison.Ordinal);
    }

    private static HostProcessOptions OptionsFor(string? program, string[] arguments) =>
        new(["--node-host", OwnLoopback, .. arguments])
        {
            UsesDefaultNodePort = true,
            Program = program ?? HostProcessOptions.CurrentProgram,
        };

    private async Task<HostProcess> StartAsync(string? program = null, params string[] arguments) =>
        DisposeAfterTest(await HostProcess.StartAsync(OptionsFor(program, arguments)));

    private async Task<HostProcess> StartSecondAsync() => DisposeAfterTest(await HostProcess.StartAsync("--seeds", $"{OwnLoopback}:4053"));
}
