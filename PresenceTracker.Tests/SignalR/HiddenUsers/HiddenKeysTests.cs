using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.HiddenUsers;

public sealed class HiddenKeysTests : WebServerTest
{
    private readonly HidingAuthorizer _authorizer = new();
    private readonly FakeTimeProvider _time = TestTokens.NewClock();
    private HubApp _app = null!;

    public override async Task InitializeAsync()
    {
        _app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                authorizer: _authorizer,
                configure: options => (options.HiddenKeysMax, options.RenewTokensInPlace) = (2, true),
                add: services => TestTokens.AddTo(services.AddSingleton<TimeProvider>(_time))
            )
        );
        await TrackAsync("ann");
        await TrackAsync("bob");
    }

    [Fact]
    public async Task A_new_token_replaces_the_hidden_keys_of_an_open_connection()
    {
        _authorizer.HiddenKeysOf = caller => Task.FromResult<string[]>(caller.User!.IsInRole("guest") ? ["bob"] : ["ann", "bob"]);
        var client = await WatchAsync("ann");

        await client.CallAsync("RenewPresenceToken", TestTokens.For(Viewer.UserId, role: "member"));

        Assert.Equal(["ann"], (await client.NextDiffAsync()).Leaves);
        await client.CallAsync("RenewPresenceToken", TestTokens.For(Viewer.UserId));
        Assert.Equal(["ann"], (await client.NextDiffAsync()).Joins);
    }

    [Fact]
    public async Task Reads_are_rejected_while_the_authorizer_throws_and_succeed_afterwards()
    {
        _authorizer.HiddenKeysOf = _ => throw new IOException("The database is down.");
        var client = await ConnectAsync();
        string[] keys = ["ann"];

        foreach (var method in (string[])["Watch", "WatchCount", "List"])
            await client.AssertRejectedAsync("UnavailableHubException", method, Room);
        foreach (var method in (string[])["SubscribeKeys", "IsOnline", "SecondsSinceSeen"])
            await client.AssertRejectedAsync("UnavailableHubException", method, [keys]);
        foreach (var path in (string[])[WebServer.PathOf(Room, "presences"), WebServer.PathOf(Room, "count"), "/api/keys/ann"])
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await _app.Http.GetAsync(path)).StatusCode);
        foreach (var path in (string[])[WebServer.PathOf(Room, "events"), "/api/events"])
            Assert.Matches("^: Unavailable: .*\nretry: [0-9]+\n\n$", await _app.Http.GetStringAsync(path));

        _authorizer.Hide("ann");
        await client.CallAsync("Watch", Room);
        Assert.Equal(["bob"], (await client.NextAsync()).Keys);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_reload_that_hangs_or_throws_closes_the_connection_without_revealing_a_key(bool hangs)
    {
        _authorizer.Hide("ann");
        var (client, asked) = (await WatchAsync("bob"), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        _authorizer.HiddenKeysOf = _ =>
        {
            asked.SetResult();
            return hangs ? new TaskCompletionSource<string[]>().Task : throw new IOException("The database is down.");
        };

        await _app.Tracker.ReauthorizeAsync(Viewer.UserId);
        await asked.Task.InTime();
        _time.Advance(TimeSpan.FromSeconds(5));

        Assert.Contains("could not check access", (await client.CloseErrorAsync())?.Message, StringComparison.Ordinal);
        Assert.Empty(await client.Events().ToListAsync());
    }

    [Fact]
    public async Task A_Blazor_list_is_cleared_by_a_failed_reload_and_recovers_by_itself()
    {
        var services = new ServiceCollection().AddLogging().AddSingleton(_app.Tracker).AddSingleton<IPresenceAuthorizer>(_authorizer);
        var pages = DisposeAfterTest(services.AddServerSideBlazor().AddPresence().Services.BuildServiceProvider());
        var (page, screen) = (DisposeAfterTest(new BlazorPage(pages, Viewer.UserId)), new Screen("Blazor", Detail.Keys));
        DisposeAfterTest(await InteractiveList.RenderAsync(page, Room, screen));
        await page.Presence.JoinAsync(Room);
        await ShowsAsync("ann,bob,viewer");

        _authorizer.HiddenKeysOf = _ => throw new IOException("The database is down.");
        await _app.Tracker.ReauthorizeAsync(Viewer.UserId);
        await ShowsAsync("");
        _authorizer.Hide("ann");

        await ShowsAsync("bob,viewer");

        Task ShowsAsync(string keys) => Expect.UntilAsync(() => screen.Text == keys, $"the list '{keys}'", () => screen.Text);
    }

    [Fact]
    public async Task More_distinct_hidden_keys_than_the_limit_reject_the_read()
    {
        var client = await ConnectAsync();

        _authorizer.Hide("x", "y", "ann");
        await client.AssertRejectedAsync("3 hidden keys, which exceeds the limit of 2 (option: HiddenKeysMax)", "Watch", Room);

        _authorizer.Hide("x", "ann", "x");
        await WatchAsync("bob");
    }

    [Theory]
    [InlineData(3, 1, "This client has 3 hidden keys", "^3$", "^at most 2$", "HiddenKeysMax")]
    [InlineData(1, 9_000_000, "This client's hidden keys use", @"^\d+ bytes$", @"^at most \d+ bytes$", "ConnectionQueueBytesMax")]
    public async Task An_HTTP_read_with_too_many_hidden_keys_reports_the_limit(
        int count,
        int length,
        string detail,
        string value,
        string allowed,
        string option
    )
    {
        _authorizer.Hide([.. Enumerable.Range(0, count).Select(number => new string('k', length + number))]);

        foreach (var path in (string[])[WebServer.PathOf(Room, "presences"), WebServer.PathOf(Room, "events"), "/api/keys/ann"])
        {
            var problem = await Problem.AssertAsync(await _app.Http.GetAsync(path), HttpStatusCode.BadRequest);

            Assert.Equal(("LimitExceeded", "hidden keys", option), (Field("code"), Field("limit"), Field("option")));
            Assert.StartsWith(detail, Field("detail"), StringComparison.Ordinal);
            Assert.Matches(value, Field("value"));
            Assert.Matches(allowed, Field("allowed"));

            string? Field(string name) => (string?)problem[name];
        }
    }

    [Fact]
    public async Task Anonymous_monitoring_can_list_the_nodes_while_the_authorizer_throws()
    {
        _authorizer.HiddenKeysOf = _ => throw new IOException("The database is down.");

        Assert.Single((await _app.GetAsync("/api/nodes"))["nodes"]!.AsArray());
    }

    [Fact]
    public async Task The_ids_of_an_event_stream_have_no_gap_for_hidden_changes()
    {
        _authorizer.Hide("ann", "cat");
        await using var events = await _app.WatchAsync(Room);
        Assert.Equal("1", (await events.NextAsync())?.EventId);

        await TrackAsync("cat");
        await TrackAsync("dan");

        var diff = await events.NextAsync();
        Assert.Equal("2", diff?.EventId);
        Assert.Contains("\"dan\"", diff?.Data, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_friends_list_gets_a_new_state_when_an_offline_friend_is_hidden_or_revealed()
    {
        await _app.Tracker.UntrackKeyEverywhereAsync("ann");
        var client = await ConnectAsync();
        string[] friends = ["ann", "bob"];
        await client.CallAsync("SubscribeKeys", [friends]);
        await client.NextAsync();

        foreach (var (hidden, lastSeen) in new[] { ("ann", JsonValueKind.Null), ("cat", JsonValueKind.Number) })
        {
            _authorizer.Hide(hidden);
            await _app.Tracker.ReauthorizeAsync(Viewer.UserId);

            var state = await client.NextAsync();
            Assert.Equal((HubEvent.KeysState, """["bob"]"""), (state.Name, state.Data.GetRawText()));
            Assert.Equal(lastSeen, (await client.CallAsync("SecondsSinceSeen", [friends])).GetProperty("ann").ValueKind);
        }
    }

    private Task<TrackResult> TrackAsync(string key) => _app.Tracker.TrackAsync(Room, key, Owner.Connection(key));

    private async Task<SignalRClient> ConnectAsync() =>
        DisposeAfterTest(await SignalRClient.ConnectAsync(new Uri($"{_app.Hub}?access_token={TestTokens.For(Viewer.UserId)}")));

    private async Task<SignalRClient> WatchAsync(string expectedKey)
    {
        var client = await ConnectAsync();
        await client.CallAsync("Watch", Room);
        Assert.Equal([expectedKey], (await client.NextAsync()).Keys);
        return client;
    }
}
