using System.Runtime.Loader;
using PresenceTracker.EndToEndTests.Clients;

namespace PresenceTracker.EndToEndTests.Upgrades;

/// <summary>The clients of earlier releases, as <c>Data/make-released-clients</c> built them, against the current server.</summary>
public sealed class ReleasedClientTests : IAsyncLifetime
{
    private readonly TestFolder _folder = new();
    private HubApp _app = null!;

    public static TheoryData<string> Versions => [.. Releases.All];

    public async Task InitializeAsync()
    {
        await Releases.ExtractClientsAsync(_folder.FullName);
        _app = await HubApp.StartAsync(authorizer: new NoCellarAuthorizer());
        await _app.Presence.BanAsync("banned", TimeSpan.FromHours(1), "spam");
    }

    public async Task DisposeAsync()
    {
        await _app.DisposeAsync();
        _folder.Dispose();
    }

    [NodeFact]
    public async Task Released_JavaScript_clients_join_rejoin_and_classify_refusals()
    {
        await ThirdPartyClients.InstalledAsync();
        foreach (var release in Releases.All)
        {
            var printed = await ConsoleProcess.ExecuteAsync(
                Expect.WaitTimeout,
                "node",
                Path.Combine(ThirdPartyClients.Folder, "released-client.mjs"),
                Path.Combine(_folder.FullName, release),
                release,
                _app.Hub.ToString()
            );

            Assert.Equal("passed", printed.Trim());
        }
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task Released_dotnet_clients_join_rejoin_and_classify_refusals(string release)
    {
        await using var file = File.OpenRead(Path.Combine(_folder.FullName, release, "PresenceTracker.SignalR.Client.dll"));
        var assembly = new AssemblyLoadContext(release).LoadFromStream(file);
        var connection = new HubConnectionBuilder().WithUrl(_app.Hub).Build();
        await using var client = (IAsyncDisposable)New("PresenceHubClient", connection);
        ((dynamic)client).Start();
        dynamic room = New("PresenceRoom", client, "lobby");
        await ((Task)room.JoinAsync("ann", new { n = 1 })).InTime();
        await Expect.UntilAsync(() => (int)room.Count == 1, "the client to list itself");

        var forbidden = await RefusalAsync("cellar", "ann", meta: null);
        var banned = await RefusalAsync("hall", "banned", meta: null);
        var tooLarge = await RefusalAsync("hall", "ann", new { text = new string('x', 5000) });
        Assert.Equal("nobody may enter the cellar", forbidden.Message);
        Assert.Matches("^banned until .*: spam$", banned.Message);

        // How 0.2.0 and 0.3.0 decide whether to reconnect for a new token. 0.1.0 never does, and later releases use the code.
        if (release is Releases.Second or Releases.Third)
            Assert.Equal([true, false, false], new[] { forbidden, banned, tooLarge }.Select(WouldRequestNewToken));
        else if (release != Releases.First)
            Assert.Equal(["Forbidden", "Banned", "TooLarge"], new[] { forbidden, banned, tooLarge }.Select(CodeOf));

        await connection.StopAsync();
        await ((Task)room.UpdateAsync((object)new { n = 2 })).InTime();
        Assert.Contains(_app.Tracker.List("lobby"), presence => $"{presence.Meta}" == """{"n":2}""");

        // After presence_ended, these clients would keep their list, report an error and rejoin.
        var notice = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        foreach (var name in (string[])["presence_ended", "presence_removed"])
            connection.On<object, object>(name, (_, _) => notice.SetResult(name));
        await _app.Tracker.UntrackKeyAsync("lobby", "ann", "off topic");
        Assert.Equal("presence_removed", await notice.Task.InTime());
        await Expect.UntilAsync(() => (int)room.Count == 0, "the client's list to be empty");

        object New(string type, params object[] arguments) =>
            Activator.CreateInstance(assembly.GetType($"PresenceTracker.SignalR.Client.{type}", throwOnError: true)!, arguments)!;

        Task<HubException> RefusalAsync(string topic, string key, object? meta) =>
            Assert.ThrowsAsync<HubException>(() => ((Task)((dynamic)New("PresenceRoom", client, topic)).JoinAsync(key, meta)).InTime());

        string? CodeOf(HubException refused) =>
            (string?)
                assembly
                    .GetTypes()
                    .Single(type => type.Name == "HubExceptionExtensions")
                    .GetMethod("GetErrorCode", [typeof(HubException)])!
                    .Invoke(null, [refused]);

        bool WouldRequestNewToken(HubException refused)
        {
            var signIns = New("SignIns");
            return (bool)signIns.GetType().GetMethod("MayHelp")!.Invoke(signIns, [refused, CancellationToken.None])!;
        }
    }
}
