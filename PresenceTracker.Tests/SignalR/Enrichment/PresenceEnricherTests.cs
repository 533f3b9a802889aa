using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Enrichment;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Enrichment;

/// <summary>The fields that an enricher adds for clients, and the fallback when it fails or times out.</summary>
public sealed class PresenceEnricherTests : IAsyncLifetime
{
    private const string Room = "room:1";
    private const string Plain = """{"metas":[{"phx_ref":"*"}]}""";

    private static readonly Owner Lease = Owner.Lease(TimeSpan.FromHours(1));

    private readonly ScriptedEnricher _enricher = new();
    private readonly FakeTimeProvider _time = new();
    private readonly RecordingLoggerProvider _log = new("PresenceTracker.SignalR.Enrichment");
    private HubApp _app = null!;
    private MeterProbe _probe = null!;

    public async Task InitializeAsync()
    {
        _app = await HubApp.StartInMemoryAsync(add: services =>
        {
            services.AddLogging(logging => logging.AddProvider(_log));
            services.AddSingleton<IPresenceEnricher>(_enricher);
            services.AddSingleton<TimeProvider>(_time);
        });
        _probe = new MeterProbe(_app.Tracker.Self.Address);
    }

    public async Task DisposeAsync()
    {
        _probe.Dispose();
        await _app.DisposeAsync();
        _log.Dispose();
    }

    [Fact]
    public async Task States_diffs_and_lists_include_the_enriched_fields()
    {
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        await _app.Tracker.TrackAsync(Room, "nobody", Lease);
        using var socket = await SocketClient.ConnectAsync(_app.Url);
        await socket.JoinAsync(Room, "{}", State("ann", Named("ANN"), "nobody", Plain));
        await using var hub = await SignalRClient.ConnectAsync(_app);
        Assert.Equal("BOB", NameIn((await hub.JoinAndReadStateAsync(Room, "bob")).Data, "bob"));
        await socket.ExpectAsync(Diff(State("bob", Named("BOB")), "{}"));

        Assert.Equal("ANN", NameIn(await hub.CallAsync("List", Room), "ann"));
        await _app.Tracker.UntrackAsync(Room, "ann", Lease);

        await socket.ExpectAsync(Diff("{}", State("ann", Named("ANN"))));
        Assert.Equal("ANN", NameIn((await hub.NextDiffAsync()).Data.GetProperty("leaves"), "ann"));
    }

    [Fact]
    public async Task HTTP_responses_are_enriched_and_streams_of_a_topic_share_one_lookup()
    {
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        using var list = await _app.Http.GetFromJsonAsync<JsonDocument>($"api/topics/{Room}/presences?nodes=true");
        Assert.Equal("ANN", NameIn(list!.RootElement, "ann"));
        Assert.Equal(
            _app.Tracker.Self.Address,
            list.RootElement.GetProperty("ann").GetProperty("metas")[0].GetProperty("phx_node").GetString()
        );

        await using var first = await EventReader.OpenAsync(_app.Http, $"api/topics/{Room}/events");
        await using var second = await EventReader.OpenAsync(_app.Http, $"api/topics/{Room}/events");
        Assert.Equal("ANN", Name(await first.NextAsync("presence_state"), "ann"));
        Assert.Equal("ANN", Name(await second.NextAsync("presence_state"), "ann"));
        await _app.Tracker.TrackAsync(Room, "bob", Lease);
        await _app.Tracker.UntrackAsync(Room, "ann", Lease);

        foreach (var stream in new[] { first, second })
        {
            Assert.Equal("BOB", Name((await stream.NextAsync("presence_diff"))["joins"]!, "bob"));
            Assert.Equal("ANN", Name((await stream.NextAsync("presence_diff"))["leaves"]!, "ann"));
        }

        Assert.Equal([$"{Room}: ann", $"{Room}: bob"], _enricher.Asked);

        static string? Name(JsonNode state, string key) => state[key]!["name"]?.GetValue<string>();
    }

    [Fact]
    public async Task The_enricher_does_not_run_in_the_execution_context_of_a_client()
    {
        var (user, names) = (new AsyncLocal<string?>(), new ConcurrentQueue<string?>());
        _enricher.Answer = (keys, _) =>
        {
            names.Enqueue(user.Value);
            return new(ScriptedEnricher.Names(keys));
        };
        await using var app = await HubApp.StartInMemoryAsync(
            add: services => services.AddSingleton<IPresenceEnricher>(_enricher).AddSingleton<TimeProvider>(_time),
            map: app =>
                app.Use(
                    (context, next) =>
                    {
                        user.Value = context.Request.Query["user"];
                        return next(context);
                    }
                )
        );

        using var ann = await EnterAsync("ann");
        using var bob = await EnterAsync("bob");

        Assert.NotEmpty(names);
        Assert.All(names, Assert.Null);

        async Task<SocketClient> EnterAsync(string key)
        {
            var client = await SocketClient.ConnectAsync(app.Url, "?vsn=2.0.0&user=" + key);
            await client.SendAsync($$"""["1","1","{{Room}}","phx_join",{"key":"{{key}}"}]""");
            while (!(await client.ReadAsync())!.Contains("presence_state", StringComparison.Ordinal)) { }

            return client;
        }
    }

    [Fact]
    public async Task A_refresh_calls_the_enricher_again_and_sends_the_new_fields()
    {
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        await using var first = await EventReader.OpenAsync(_app.Http, $"api/topics/{Room}/events");
        await using var hub = await SignalRClient.ConnectAsync(_app);
        await first.NextAsync("presence_state");
        Assert.Equal("BOB", NameIn((await hub.JoinAndReadStateAsync(Room, "bob")).Data, "bob"));
        await first.NextAsync("presence_diff");

        _enricher.Answer = (keys, _) => new(keys.ToDictionary(key => key, _ => Metas.From(new { name = "Anna" })));
        await _app.Tracker.RefreshAsync("ann");

        Assert.Equal("Anna", NameIn((await hub.NextDiffAsync()).Data.GetProperty("joins"), "ann"));
        Assert.Equal("Anna", (await first.NextAsync("presence_diff"))["joins"]!["ann"]!["name"]!.GetValue<string>());
        Assert.InRange(_enricher.Asked.Count(asked => asked == $"{Room}: ann"), 2, 3);
    }

    [Fact]
    public async Task A_refresh_invalidates_the_cache_on_a_node_without_subscribers()
    {
        await using var other = await HubApp.StartInMemoryAsync(first: _app);
        await other.Tracker.TrackAsync(Room, "ann", Lease);
        await Expect.UntilAsync(() => _app.Tracker.IsOnline("ann"), "ann to be there");
        Assert.Equal("ANN", await NameAsync());
        var refreshed = new TaskCompletionSource();
        _app.Tracker.Refreshed += _ => refreshed.TrySetResult();

        _enricher.Answer = (keys, _) => new(keys.ToDictionary(key => key, _ => Metas.From(new { name = "Anna" })));
        await other.Tracker.RefreshAsync("ann");
        await refreshed.Task.InTime();

        Assert.Equal("Anna", await NameAsync());

        async Task<string?> NameAsync()
        {
            using var list = await _app.Http.GetFromJsonAsync<JsonDocument>($"api/topics/{Room}/presences");
            return NameIn(list!.RootElement, "ann");
        }
    }

    [Fact]
    public async Task Keys_are_fetched_in_one_call_and_cached_until_they_expire()
    {
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        await _app.Tracker.TrackAsync(Room, "nobody", Lease);
        var everybody = State("ann", Named("ANN"), "nobody", Plain);
        using var first = await SocketClient.ConnectAsync(_app.Url);
        using var second = await SocketClient.ConnectAsync(_app.Url);
        using var third = await SocketClient.ConnectAsync(_app.Url);
        await first.JoinAsync(Room, "{}", everybody);
        await second.JoinAsync(Room, "{}", everybody);
        Assert.Equal([$"{Room}: ann nobody"], _enricher.Asked);

        _time.Advance(TimeSpan.FromSeconds(30));
        await third.JoinAsync(Room, "{}", everybody);
        Assert.Equal([$"{Room}: ann nobody", $"{Room}: ann nobody"], _enricher.Asked);
    }

    [Fact]
    public async Task A_failing_enricher_is_logged_counted_and_paused_for_that_topic()
    {
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        await _app.Tracker.TrackAsync("room:2", "ann", Lease);
        _enricher.Answer = (_, _) => throw new InvalidOperationException("the database is down");
        using var client = await SocketClient.ConnectAsync(_app.Url);
        await client.JoinAsync(Room, "{}", State("ann", Plain));
        Assert.Equal(
            (LogLevel.Error, $"The enricher failed for topic {Room}. Clients receive cached fields or only the metas"),
            await _log.NextAsync()
        );

        _enricher.Answer = (keys, _) => new(ScriptedEnricher.Names(keys));
        await _app.Tracker.TrackAsync(Room, "bob", Lease);
        await client.ExpectAsync(Diff(State("bob", Plain), "{}"));
        await client.JoinAsync("room:2", "{}", State("ann", Named("ANN")));
        Assert.Equal((1, 1), (Fallbacks("Failed"), Fallbacks("Paused")));

        _time.Advance(TimeSpan.FromSeconds(5));
        await _app.Tracker.TrackAsync(Room, "eve", Lease);
        await client.ExpectAsync(Diff(State("eve", Named("EVE")), "{}"));
    }

    [Fact]
    public async Task Expired_fields_are_served_until_the_enricher_succeeds_again()
    {
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        using var first = await SocketClient.ConnectAsync(_app.Url);
        using var second = await SocketClient.ConnectAsync(_app.Url);
        using var third = await SocketClient.ConnectAsync(_app.Url);
        await first.JoinAsync(Room, "{}", State("ann", Named("ANN")));
        _time.Advance(TimeSpan.FromSeconds(30));
        _enricher.Answer = (_, _) => throw new InvalidOperationException("the database is down");
        await second.JoinAsync(Room, "{}", State("ann", Named("ANN")));

        _enricher.Answer = (_, _) => new(new Dictionary<string, Meta>());
        _time.Advance(TimeSpan.FromSeconds(5));
        await third.JoinAsync(Room, "{}", State("ann", Plain));
    }

    [Fact]
    public async Task A_leave_uses_the_cached_fields_without_a_lookup()
    {
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        using var client = await SocketClient.ConnectAsync(_app.Url);
        await client.JoinAsync(Room, "{}", State("ann", Named("ANN")));
        await ExpireCacheAsync(client);

        await _app.Tracker.UntrackAsync(Room, "ann", Lease);

        await client.ExpectAsync(Diff("{}", State("ann", Named("ANN"))));
        Assert.Equal([$"{Room}: ann"], _enricher.Asked);
    }

    [Fact]
    public async Task A_hanging_enricher_delays_only_its_topic_until_the_timeout()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _enricher.Answer = async (keys, cancellationToken) =>
        {
            if (keys.Contains("slow"))
            {
                asked.SetResult();
                await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
            }

            return ScriptedEnricher.Names(keys);
        };
        await _app.Tracker.TrackAsync(Room, "slow", Lease);
        await _app.Tracker.TrackAsync("room:2", "ann", Lease);
        using var client = await SocketClient.ConnectAsync(_app.Url);
        await client.SendAndExpectAsync(
            $$"""["1","1","{{Room}}","phx_join",{}]""",
            $$$"""["1","1","{{{Room}}}","phx_reply",{"status":"ok","response":{}}]"""
        );
        await asked.Task.InTime();
        await client.JoinAsync("room:2", "{}", State("ann", Named("ANN")));

        _time.Advance(TimeSpan.FromMilliseconds(500));

        await client.ExpectAsync($"""["1",null,"{Room}","presence_state",{State("slow", Plain)}]""");
        Assert.Equal(1, Fallbacks("Overdue"));
        Assert.Equal(
            (
                LogLevel.Error,
                $"The enricher timed out for topic {Room} after 00:00:00.5000000. Clients receive cached fields or only the metas"
            ),
            await _log.NextAsync()
        );
    }

    [Fact]
    public async Task A_call_over_the_concurrency_limit_waits_for_a_free_slot()
    {
        var calls = _app.Services.GetRequiredService<EnricherCalls>();
        var release = await StartBlockedCallsAsync(calls, EnricherCalls.InFlightMax);

        var next = calls.FetchAsync("next", ["ann"]).AsTask();
        Assert.False(next.IsCompleted, "The call over the concurrency limit did not wait.");
        release.SetResult();

        Assert.Equal("""{"name":"ANN","metas":"no"}""", (await next.InTime())["ann"].ToString());
        Assert.Equal(0, Fallbacks("Busy"));
    }

    [Fact]
    public async Task A_call_that_times_out_waiting_for_a_slot_returns_no_fields()
    {
        var calls = _app.Services.GetRequiredService<EnricherCalls>();
        var release = await StartBlockedCallsAsync(calls, EnricherCalls.InFlightMax);
        var next = calls.FetchAsync("next", ["ann"]).AsTask();
        Assert.False(next.IsCompleted, "The call over the concurrency limit did not wait.");

        _time.Advance(TimeSpan.FromMilliseconds(500));

        Assert.Empty(await next.InTime());
        Assert.Equal(1, Fallbacks("Busy"));

        // Further calls fall back immediately until a running call completes.
        Assert.Empty(await calls.FetchAsync("another", ["ann"]).AsTask().InTime());
        release.SetResult();
    }

    [Fact]
    public async Task A_client_that_joins_during_a_lookup_is_included_in_its_own_initial_state()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var answer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _enricher.Answer = async (keys, _) =>
        {
            asked.TrySetResult();
            await answer.Task;
            return ScriptedEnricher.Names(keys);
        };
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        using var watcher = await SocketClient.ConnectAsync(_app.Url);
        using var bob = await SocketClient.ConnectAsync(_app.Url);
        const string Accepted = $$$"""["1","1","{{{Room}}}","phx_reply",{"status":"ok","response":{}}]""";
        await watcher.SendAndExpectAsync($$"""["1","1","{{Room}}","phx_join",{}]""", Accepted);
        await asked.Task.InTime();
        await bob.SendAndExpectAsync($$"""["1","1","{{Room}}","phx_join",{"key":"bob"}]""", Accepted);

        answer.SetResult();

        await bob.ExpectAsync($"""["1",null,"{Room}","presence_state",{State("ann", Named("ANN"), "bob", Named("BOB"))}]""");
        await watcher.ExpectAsync(
            $"""["1",null,"{Room}","presence_state",{State("ann", Named("ANN"))}]""",
            Diff(State("bob", Named("BOB")), "{}")
        );
    }

    [Fact]
    public async Task A_result_larger_than_the_meta_limit_is_ignored_and_logged()
    {
        _enricher.Answer = (keys, _) => new(keys.ToDictionary(key => key, _ => Metas.From(new { filler = new string('x', 5_000) })));
        await _app.Tracker.TrackAsync(Room, "ann", Lease);
        using var client = await SocketClient.ConnectAsync(_app.Url);

        await client.JoinAsync(Room, "{}", State("ann", Plain));

        Assert.Equal(
            (LogLevel.Error, $"The enricher's result for key ann in topic {Room} was ignored: 5013 bytes exceed the limit of 4096"),
            await _log.NextAsync()
        );
    }

    /// <summary>Starts blocked enricher calls, each for a different topic.</summary>
    /// <returns>A source that releases the calls when it is completed.</returns>
    private async Task<TaskCompletionSource> StartBlockedCallsAsync(EnricherCalls calls, int count)
    {
        var answer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _enricher.Answer = async (keys, _) =>
        {
            await answer.Task;
            return ScriptedEnricher.Names(keys);
        };
        for (var n = 0; n < count; n++)
        {
            _ = calls.FetchAsync($"topic {n}", ["ann"]).AsTask();
        }

        await Expect.UntilAsync(
            () => _enricher.Asked.Count() == count,
            $"{count} calls are under way",
            () => $"there are {_enricher.Asked.Count()}"
        );
        return answer;
    }

    private double Fallbacks(string why) => _probe.Read("presence.enricher.fallbacks", $"why={why}");

    /// <summary>
    /// Advances the clock by 30 s, which is also the socket's send timeout. The heartbeat proves that the previous send has completed, and
    /// its own reply ages only 29 s, so neither send times out.
    /// </summary>
    private async Task ExpireCacheAsync(SocketClient client)
    {
        _time.Advance(TimeSpan.FromSeconds(1));
        await client.HeartbeatAsync();
        _time.Advance(TimeSpan.FromSeconds(29));
    }

    private static string State(string key, string presences) => $"{{\"{key}\":{presences}}}";

    private static string State(string key, string presences, string otherKey, string otherPresences) =>
        $"{{\"{key}\":{presences},\"{otherKey}\":{otherPresences}}}";

    private static string Named(string name) => $$$"""{"metas":[{"phx_ref":"*"}],"name":"{{{name}}}"}""";

    private static string Diff(string joins, string leaves) =>
        $$$"""["1",null,"{{{Room}}}","presence_diff",{"joins":{{{joins}}},"leaves":{{{leaves}}}}]""";

    private static string? NameIn(JsonElement state, string key) => state.GetProperty(key).GetProperty("name").GetString();
}
