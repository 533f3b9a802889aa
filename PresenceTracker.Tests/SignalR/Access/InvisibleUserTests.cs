using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Blazor;
using PresenceTracker.Tests.SignalR.Hubs;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>Users whom the authorizer makes invisible, on each endpoint that tracks presences.</summary>
public sealed class InvisibleUserTests : WebServerTest
{
    // Supabase clients need this prefix, and the other endpoints accept it.
    private const string Topic = "realtime:lobby";

    private readonly FakeTimeProvider _time = TestTokens.NewClock();
    private readonly InvisibleAnn _authorizer = new();
    private HubApp _app = null!;

    private Tracker Tracker => _app.Tracker;

    [Theory]
    [InlineData("hub")]
    [InlineData("phoenix")]
    [InlineData("supabase")]
    [InlineData("blazor")]
    [InlineData("application hub")]
    public async Task Reauthorizing_shows_and_hides_a_user_and_a_failing_authorizer_unlists_them(string endpoint)
    {
        await StartAsync();
        await using var room = await Tracker.SubscribeAsync(Topic);
        await JoinAsync(endpoint);
        await UntilInvisibleAsync();
        Assert.Null(Tracker.LastSeen("ann"));

        foreach (var hidingAnswer in new[] { Task.FromResult(true), Failure() })
        {
            await AnswerAsync(Task.FromResult(false));
            Assert.Equal(PresenceEventKind.Joined, (await room.NextEventAsync()).Kind);
            await AnswerAsync(hidingAnswer);
            Assert.Equal(LeaveReason.Untracked, (await room.NextEventAsync()).Reason);
            Assert.Equal(hidingAnswer.IsCompletedSuccessfully, Tracker.ListInvisible(Topic).Contains("ann"));
        }
    }

    [Fact]
    public async Task An_invisible_user_reads_updates_and_sends_and_a_ban_disconnects_them()
    {
        await StartAsync();
        var ann = await ConnectAsync("ann");
        await ann.JoinAndReadStateAsync(Topic, "ann");

        await ann.CallAsync("Update", Topic, new { away = true });
        await ann.CallAsync("SendToTopic", Topic, "said", 1);
        await Tracker.TrackAsync(Topic, "bob", Owner.Connection("c1"));

        Assert.Contains("bob", $"{await ann.NextDiffAsync()}", StringComparison.Ordinal);
        Assert.Equal("""{"away":true}""", $"{Assert.Single(Tracker.ListInvisible(Topic)).Meta}");
        await Tracker.BanAsync("ann", TimeSpan.FromHours(1), topic: Topic);
        await ann.CloseErrorAsync();
        Assert.Empty(Tracker.ListInvisible(Topic));
    }

    [Fact]
    public async Task A_stateful_reconnect_after_the_leave_grace_restores_the_presence_as_invisible()
    {
        _app = DisposeAfterTest(await HubApp.StartInMemoryAsync("presence.leave-grace = 10 ms"));
        using var connections = new FakeConnections(Tracker);
        var presences = connections.Open(new FakePresenceClient(), _authorizer);
        await presences.JoinAsync(Topic, "ann", Meta.Empty);

        presences.Session.SetConnected(false);
        await Expect.UntilAsync(() => Tracker.InvisibleTopics().Count == 0, "the leave grace to end");
        presences.Session.SetConnected(true);

        await UntilInvisibleAsync();
        Assert.Null(Tracker.LastSeen("ann"));
    }

    [Fact]
    public async Task A_new_token_changes_the_visibility()
    {
        await StartAsync(options => options.RenewTokensInPlace = true);
        var bob = await ConnectAsync("bob");
        await bob.JoinAsync(Topic, "bob");

        await bob.CallAsync("RenewPresenceToken", TestTokens.For("bob", role: InvisibleAnn.InvisibleRole));
        Assert.False(Tracker.IsOnline("bob"));
        await bob.CallAsync("RenewPresenceToken", TestTokens.For("bob"));
        Assert.True(Tracker.IsOnline("bob"));
    }

    [Fact]
    public async Task A_connection_that_became_invisible_after_its_join_stays_invisible_when_it_signs_out()
    {
        await StartAsync();
        using var connections = new FakeConnections(Tracker);
        var client = new FakePresenceClient();
        var presences = connections.Open(client, _authorizer);
        await presences.JoinAsync(Topic, "nickname", Meta.Empty);

        foreach (var userId in new[] { "ann", null })
        {
            client.UserId = userId;
            await presences.IdentityChangedAsync();
            Assert.Single(Tracker.ListInvisible(Topic));
        }

        await presences.JoinAsync(Topic, "nickname", Meta.Empty);
        Assert.False(Tracker.IsOnline("nickname"));
    }

    [Fact]
    public async Task A_Blazor_page_with_its_own_key_stays_invisible_when_its_user_signs_out()
    {
        await StartAsync();
        var page = await OpenPageAsync();
        await page.Presence.JoinAsync(Topic, "nickname");

        var users = (IHostEnvironmentAuthenticationStateProvider)page.Services.GetRequiredService<AuthenticationStateProvider>();
        users.SetAuthenticationState(Task.FromResult(new AuthenticationState(new ClaimsPrincipal(new ClaimsIdentity()))));
        await page.Presence.JoinAsync(Topic, "nickname", Metas.From(new { away = true }));

        Assert.Equal("""{"away":true}""", $"{Assert.Single(Tracker.ListInvisible(Topic)).Meta}");
        Assert.Null(Tracker.LastSeen("nickname"));
    }

    [Fact]
    public async Task A_bulk_item_with_the_member_invisible_is_rejected_with_the_name_of_the_query_parameter()
    {
        await StartAsync();
        _app.Http.DefaultRequestHeaders.Authorization = new("Bearer", AccessCluster.ApiKey);

        var outcome = await _app.PostLinesAsync("""[{"topic":"room:1","key":"bob"},{"topic":"room:1","key":"cat","invisible":true}]""");

        Assert.Contains("invisible=true", (string?)outcome["errors"]![0]!["error"], StringComparison.Ordinal);
        Assert.Equal(["bob"], Tracker.List(Room).Keys);
    }

    [Fact]
    public async Task A_join_is_rejected_as_Unavailable_while_the_authorizer_throws_or_hangs()
    {
        await StartAsync();
        var ann = await ConnectAsync("ann");

        _authorizer.Answer = new TaskCompletionSource<bool>().Task;
        var rejection = ann.GetRejectionAsync("Join", Topic, "ann", null);
        await Expect.UntilAsync(
            () =>
            {
                _time.Advance(TimeSpan.FromSeconds(1));
                return rejection.IsCompleted;
            },
            "the timeout"
        );
        Assert.Contains("Unavailable", await rejection, StringComparison.Ordinal);
        _authorizer.Answer = Failure();
        await ann.AssertRejectedAsync("Unavailable", "Join", Topic, "ann", null);

        Assert.Null(Tracker.LastSeen("ann"));
    }

    [Fact]
    public async Task An_answer_from_before_a_reauthorization_does_not_show_the_user()
    {
        await StartAsync();
        var outdated = new TaskCompletionSource<bool>();
        _authorizer.Answer = outdated.Task;
        var joining = JoinAsync("hub");
        await _authorizer.Asked.Task.InTime();

        // The endpoints subscribed to this event first, so the outdated answer arrives after they have seen the reauthorization.
        Tracker.ReauthorizationRequested += _ => outdated.SetResult(false);
        await AnswerAsync(Task.FromResult(true));
        await joining;

        await UntilInvisibleAsync();
        Assert.Null(Tracker.LastSeen("ann"));
    }

    [Fact]
    public async Task A_failed_recheck_closes_a_connection_that_the_server_tracks_and_a_Blazor_page_retries()
    {
        await StartAsync();
        var tracked = DisposeAfterTest(await SignalRClient.ConnectAsync(UrlOf(UsersHub.Path, "ann")));
        await UntilInvisibleAsync();
        await JoinAsync("blazor");

        await AnswerAsync(Failure());
        await tracked.CloseErrorAsync();
        await Expect.UntilAsync(() => Tracker.InvisibleTopics().Count == 0, "both presences to end");

        _authorizer.Answer = Task.FromResult(true);
        await UntilInvisibleAsync();
        Assert.Null(Tracker.LastSeen("ann"));
    }

    [Fact]
    public async Task An_invisible_user_counts_toward_their_own_limits_but_takes_no_place_in_a_room()
    {
        await StartAsync(options => (options.KeysPerTopicMax, options.TopicsPerKeyMax) = (1, 1));
        var ann = await ConnectAsync("ann");
        await ann.JoinAsync(Topic, "ann");

        await ann.AssertRejectedAsync("TopicsPerKeyMax", "Join", Room, "ann", null);
        await (await ConnectAsync("bob")).JoinAsync(Topic, "bob");
        await ann.JoinAsync(Topic, "ann");

        await AnswerAsync(Task.FromResult(false));
        Assert.Contains("KeysPerTopicMax", (await ann.CloseErrorAsync())?.Message, StringComparison.Ordinal);
        Assert.Null(Tracker.LastSeen("ann"));
    }

    [Fact]
    public async Task Invisible_HTTP_leases_are_listed_only_on_the_admin_page_and_on_request()
    {
        await StartAsync();
        _app.Http.DefaultRequestHeaders.Authorization = new("Bearer", AccessCluster.ApiKey);

        await _app.PutAsync(Room, "ann");
        await _app.PutAsync(Room, "bob", query: "?lease=1h&invisible=true");
        await _app.PostLinesAsync("""{"topic":"room:1","key":"cat"}""", "?lease=1h&invisible=true");

        Assert.Equal("""{"topics":[]}""", await _app.Http.GetStringAsync("/api/topics"));
        Assert.Equal(0, (int)(await _app.GetAsync("/api/presences?topic=room:1"))["count"]!);
        Assert.Equal(3, (int)(await _app.GetAsync("/api/presences?topic=room:1&invisible=true"))["count"]!);
        Assert.Equal(3, (int)(await _app.GetAsync("/presence/data/topics"))["topics"]![0]!["invisible"]!);
        Assert.True((bool)(await _app.GetAsync("/presence/data/presences?key=bob"))["presences"]![0]!["invisible"]!);
        await _app.PutAsync(Room, "bob", query: "?lease=1h&invisible=false");
        await _app.PutAsync(Room, "ann", query: "?lease=1h&invisible=false"); // The authorizer hides her.
        Assert.Equal(["bob"], Tracker.List(Room).Keys);

        _app.Http.DefaultRequestHeaders.Authorization = new("Bearer", TestTokens.For("bob"));
        using var asUser = await _app.Http.GetAsync("/api/presences?topic=room:1&invisible=true");
        Assert.Equal(HttpStatusCode.Unauthorized, asUser.StatusCode);
    }

    private static Task<bool> Failure() => Task.FromException<bool>(new IOException("The database is down."));

    private async Task StartAsync(Action<PresenceHubOptions>? configure = null) =>
        _app = DisposeAfterTest(
            await HubApp.StartInMemoryAsync(
                authorizer: _authorizer,
                configure: configure,
                add: services =>
                {
                    services.AddSingleton<TimeProvider>(_time).Configure<PresenceApiOptions>(api => api.ApiKey = AccessCluster.ApiKey);
                    TestTokens.AddTo(services);
                    UsersHub.AddTo(services, options => options.Topic = Topic);
                },
                map: app =>
                {
                    app.MapHub<UsersHub>(UsersHub.Path);
                    app.MapPresencePage();
                }
            )
        );

    private Uri UrlOf(string path, string user) => new(_app.Url, $"{path}?access_token={TestTokens.For(user)}");

    private async Task<SignalRClient> ConnectAsync(string user) =>
        DisposeAfterTest(await SignalRClient.ConnectAsync(UrlOf("/hubs/presence", user)));

    private Task UntilInvisibleAsync() => Expect.UntilAsync(() => Tracker.ListInvisible(Topic).Contains("ann"), "ann to be invisible");

    private async Task AnswerAsync(Task<bool> isInvisible)
    {
        _authorizer.Answer = isInvisible;
        await Tracker.ReauthorizeAsync("ann");
    }

    private async Task JoinAsync(string endpoint)
    {
        switch (endpoint)
        {
            case "hub":
                await (await ConnectAsync("ann")).JoinAsync(Topic, "ann");
                break;
            case "phoenix":
                await SendFramesAsync($$"""["1","1","{{Topic}}","phx_join",{"key":"ann"}]""");
                break;
            case "supabase":
                await SendFramesAsync(
                    $$"""["1","1","{{Topic}}","phx_join",{"config":{} }]""",
                    $$"""["1","2","{{Topic}}","presence",{"event":"track"}]"""
                );
                break;
            case "blazor":
                await (await OpenPageAsync()).Presence.JoinAsync(Topic);
                break;
            default:
                DisposeAfterTest(await SignalRClient.ConnectAsync(UrlOf(UsersHub.Path, "ann")));
                break;
        }
    }

    private async Task<BlazorPage> OpenPageAsync()
    {
        var pages = new ServiceCollection().AddLogging().AddSingleton(Tracker).AddSingleton<IPresenceAuthorizer>(_authorizer);
        pages.AddServerSideBlazor().AddPresence();
        var page = DisposeAfterTest(new BlazorPage(DisposeAfterTest(pages.BuildServiceProvider()), "ann"));
        await page.ConnectAsync();
        return page;
    }

    private async Task SendFramesAsync(params string[] frames)
    {
        var socket = DisposeAfterTest(await SocketClient.ConnectAsync(_app.Url, $"?vsn=2.0.0&access_token={TestTokens.For("ann")}"));
        foreach (var frame in frames)
            await socket.SendAsync(frame);
    }

    /// <summary>Gives a configurable answer for the key or user "ann". Others are invisible if their token has a certain role.</summary>
    private sealed class InvisibleAnn : OpenAuthorizer, IPresenceAuthorizer
    {
        public const string InvisibleRole = "invisible";

        public Task<bool> Answer { get; set; } = Task.FromResult(true);

        public TaskCompletionSource Asked { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        ValueTask<bool> IPresenceAuthorizer.IsInvisibleAsync(
            PresenceCaller caller,
            string topic,
            string key,
            CancellationToken cancellationToken
        )
        {
            var answer = key == "ann" || caller.UserId == "ann" ? Answer : Task.FromResult(caller.User?.IsInRole(InvisibleRole) == true);
            Asked.TrySetResult();
            return new(answer);
        }
    }
}
