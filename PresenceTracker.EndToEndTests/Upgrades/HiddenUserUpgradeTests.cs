using PresenceTracker.Tests.Host;
using PresenceTracker.Tests.SignalR.HiddenUsers;

namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>Runs the same steps in three rooms, in which one user never connects, is blocked, or is invisible, respectively.</summary>
public sealed class HiddenUserUpgradeTests : WebServerTest
{
    private const string ApiKey = "the-backends-key";
    private const string Lease = "10m";

    private static readonly Absence[] Absences = Enum.GetValues<Absence>();

    [Fact]
    public async Task A_viewer_gets_the_same_data_with_and_without_a_hidden_user_across_a_rolling_upgrade_and_a_crash()
    {
        using var release = HostFolder.OfRelease(Releases.Previous);
        int[] ports = [FreePorts.Take(), FreePorts.Take()];
        var (local, remote) = (Launch(ports[0], release.Program), Launch(ports[1], release.Program));
        await WaitUntilUpAsync();

        local = await UpgradeAsync(local, ports[0]);
        await WaitUntilUpAsync();
        await JoinHiddenUserAsync(remote, Absence.Blocked);
        await JoinHiddenUserAsync(local, Absence.Invisible);
        List<Viewer> viewers = [];
        foreach (var absence in Absences)
        {
            var token = TokenOf(Viewer.UserId, hide: absence == Absence.Blocked ? [HiddenKeyOf(absence)] : null);
            viewers.Add(
                DisposeAfterTest(new Viewer(local.Url, token, RoomOf(absence), [HiddenKeyOf(absence), "bob", "cat", Viewer.UserId]))
            );
            await viewers[^1].OpenAsync();
        }

        await SetStatusesAsync("mixed");
        await HostCluster.WaitForKeysAsync([local, remote], RoomOf(Absence.Invisible), "bob", "cat", Viewer.UserId);
        await HostCluster.WaitForKeysAsync(
            [local, remote],
            RoomOf(Absence.Blocked),
            HiddenKeyOf(Absence.Blocked),
            "bob",
            "cat",
            Viewer.UserId
        );

        remote = await UpgradeAsync(remote, ports[1]);
        await WaitUntilUpAsync();
        await AllShowAsync("bob=mixed");
        await JoinHiddenUserAsync(remote, Absence.Blocked);
        await JoinHiddenUserAsync(remote, Absence.Invisible);
        await SetStatusesAsync("upgraded");

        await remote.KillAsync();
        await AllShowAsync("bob=upgraded");
        foreach (var (absence, viewer) in Absences.Zip(viewers))
        {
            Assert.Equal(viewers[0].Screens.Select(screen => screen.Text), viewer.Screens.Select(screen => screen.Text));
            Assert.Null(await viewer.SecondsSinceSeenAsync(HiddenKeyOf(absence)));
            viewer.AssertNoFrameContains(HiddenKeyOf(absence));
        }

        HostProcess Launch(int port, string program)
        {
            // The end of a Host's lease shows that the other Host has noticed its loss.
            string[] arguments =
            [
                "--api-key",
                ApiKey,
                "--jwt-secret",
                TestJwts.Secret,
                "--hub-count-interval",
                "20ms",
                "--lease-handover=false",
            ];
            var options = new HostProcessOptions(FreePorts.Take(), port, [.. ports.Select(seed => $"127.0.0.1:{seed}")], arguments);
            var host = DisposeAfterTest(HostProcess.Launch(options with { Program = program }));
            host.Http.DefaultRequestHeaders.Authorization = new("Bearer", ApiKey);
            return host;
        }

        async Task<HostProcess> UpgradeAsync(HostProcess host, int port)
        {
            host.Terminate();
            await host.AssertCleanExitAsync();
            return Launch(port, HostProcessOptions.CurrentProgram);
        }

        async Task WaitUntilUpAsync()
        {
            await Task.WhenAll(local.ReadyAsync(), remote.ReadyAsync());
            await HostCluster.WaitUntilAllUpAsync([local, remote], Expect.WaitTimeout);
        }

        async Task SetStatusesAsync(string status)
        {
            foreach (var room in Absences.Select(RoomOf))
            {
                await local.PutAsync(room, "bob", Lease, JsonSerializer.Serialize(new { status }));
                await remote.PutAsync(room, "cat", Lease, JsonSerializer.Serialize(new { status }));
            }

            await AllShowAsync($"bob={status}", $"cat={status}");
        }

        Task AllShowAsync(params string[] presences) => Task.WhenAll(viewers.Select(viewer => viewer.ShowsAsync(presences)));
    }

    private static string RoomOf(Absence absence) => $"realtime:{absence}";

    private static string HiddenKeyOf(Absence absence) => $"adam-{absence}";

    private static string TokenOf(string user, string[]? hide = null, bool invisible = false)
    {
        var presence = new Dictionary<string, object> { ["join"] = "*", ["friends"] = "*" };
        if (hide is not null)
            presence["hide"] = hide;
        if (invisible)
            presence["invisible"] = true;
        return TestJwts.Hs256(JsonSerializer.Serialize(new { sub = user, presence }));
    }

    private async Task JoinHiddenUserAsync(HostProcess host, Absence absence)
    {
        var token = TokenOf(HiddenKeyOf(absence), invisible: absence == Absence.Invisible);
        var device = DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{host.Hub}?access_token={token}")));
        await device.JoinAsync(RoomOf(absence), HiddenKeyOf(absence));
        await device.CallAsync("Update", RoomOf(absence), new { status = "busy" });
    }
}
