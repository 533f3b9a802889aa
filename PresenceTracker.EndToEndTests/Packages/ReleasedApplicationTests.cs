using PresenceTracker.SignalR.Client;
using static PresenceTracker.Tests.SignalR.Access.ReleasedHubMethodTests;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>The access rules of the applications in <c>Data/Applications</c> hold with the current packages.</summary>
[Collection(UserProgramCollection.Name)]
public sealed class ReleasedApplicationTests(PackageFolder packages) : WebServerTest
{
    [Fact]
    public async Task Applications_of_earlier_releases_keep_their_access_rules()
    {
        using var folder = new TestFolder();
        var programs = await UserPrograms.WithPackagesAsync(folder.FullName, await packages.PackedAsync());
        await programs.AddReleasedApplicationsAsync();

        await CheckAsync("0.3.0", trackArguments: ["lobby"]);
        await CheckAsync("0.4.0", trackArguments: ["lobby", null, null]);

        async Task CheckAsync(string version, object?[] trackArguments)
        {
            await using var application = programs.Start(version, "--urls", "http://127.0.0.1:0");
            var url = (await application.PrintsAsync(@"^Serving (\S+)")).Groups[1].Value;
            await CheckRowsAsync(url, version);
            await CheckDerivedHubAsync(url, trackArguments);
            await CheckClientAsync(url);

            using var http = new HttpClient();
            var audit = await http.GetStringAsync($"{url}/audit");
            Assert.Contains("Join[", audit, StringComparison.Ordinal);
            Assert.DoesNotContain("ann.", audit, StringComparison.Ordinal);
        }
    }

    private static HubConnection Build(string url, Func<string> token) =>
        new HubConnectionBuilder().WithUrl(url, http => http.AccessTokenProvider = () => Task.FromResult<string?>(token())).Build();

    private static async Task CheckClientAsync(string url)
    {
        var token = "bob.staff";
        await using var client = new PresenceHubClient(Build($"{url}/hubs/presence", () => token));
        var office = new PresenceRoom(client, "office");
        client.Start();
        await office.TrackAsync().InTime();

        token = "bob.guest";
        await client.RenewTokenAsync().InTime();
        await Expect.UntilAsync(() => office.Error?.Message == ByFilter, "the role to end with its token");
        await office.LeaveAsync().InTime();

        await new PresenceRoom(client, "lobby").TrackAsync().InTime();
        client.Friends.Add("bob");
        await Expect.UntilAsync(() => client.Friends.Online.Contains("bob"), "the friend of a guest to be online");
        client.Friends.Add("archived");
        await Expect.UntilAsync(() => client.Friends.Error?.Message == ByAuthorizer, "the authorizer to reject a friend");

        token = "bob.suspended";
        await client.RenewTokenAsync().InTime();
        await Expect.UntilAsync(
            () => client.Error is HttpRequestException { StatusCode: HttpStatusCode.Unauthorized },
            "the middleware's 401"
        );
    }

    private async Task CheckRowsAsync(string url, string version)
    {
        var member = await ConnectAsync($"{url}/hubs/presence", "ann.member");
        List<string> mismatches = [];
        foreach (var row in Rows)
        {
            foreach (var (name, expected) in new[] { ("lobby", row.Lobby), ("office", row.Office), ("archived", row.Archived) })
            {
                var error = await Record.ExceptionAsync(() => member.InvokeCoreAsync(row.Method, row.Arguments(name)).InTime());
                if (expected is null ? error is not null : error?.Message.Contains(expected, StringComparison.Ordinal) != true)
                    mismatches.Add($"{version} {row.Method}({name}): expected {expected ?? "success"}, got {error?.Message ?? "success"}");
            }
        }

        Assert.True(mismatches.Count == 0, string.Join('\n', mismatches));
    }

    private async Task CheckDerivedHubAsync(string url, object?[] trackArguments)
    {
        var (member, staff) = (await ConnectAsync($"{url}/chat", "ann.member"), await ConnectAsync($"{url}/chat", "cat.staff"));

        Assert.Equal("ann is on lobby", await member.InvokeCoreAsync<string>("TrackPresence", trackArguments).InTime());
        await staff.InvokeAsync("Watch", "lobby").InTime();
        foreach (var row in Rows.Where(row => row.Method is "Join" or "Watch" or "WatchPresenceView"))
        {
            var error = await Assert.ThrowsAsync<HubException>(() => member.InvokeCoreAsync(row.Method, row.Arguments("lobby")).InTime());
            Assert.Matches($"'{row.Method}' .*(unauthorized|overrides Watch)", error.Message);
        }
    }

    private async Task<HubConnection> ConnectAsync(string url, string token)
    {
        var connection = DisposeAfterTest(Build(url, () => token));
        await connection.StartAsync().InTime();
        return connection;
    }
}
