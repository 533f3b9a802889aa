using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.Tests.SignalR.Http;

/// <summary>Authorization of the HTTP API in an application.</summary>
public sealed class ApiAccessTests
{
    private const string Key = "secret";

    [Theory]
    [InlineData("GET", "/api/connections?key=ann", HttpStatusCode.OK)]
    [InlineData("DELETE", "/api/last-seen?key=ann", HttpStatusCode.NoContent)]
    public async Task A_route_with_personal_data_serves_only_requests_with_the_API_key(string method, string path, HttpStatusCode success)
    {
        await using var keyless = await HubApp.StartInMemoryAsync();
        await using var proxy = await HubApp.StartInMemoryAsync(
            add: services => services.Configure<PresenceApiOptions>(api => api.ApiKey = Key),
            map: app => app.Map("/api/{**rest}", () => Results.Accepted())
        );

        Assert.Equal(HttpStatusCode.Forbidden, await StatusAsync(keyless, Key));
        Assert.Equal(HttpStatusCode.Unauthorized, await StatusAsync(proxy, "user-token"));
        Assert.Equal(success, await StatusAsync(proxy, Key));

        async Task<HttpStatusCode> StatusAsync(HubApp app, string token)
        {
            using var request = new HttpRequestMessage(new(method), path) { Headers = { Authorization = new("Bearer", token) } };
            using var response = await app.Http.SendAsync(request);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task The_authorizer_controls_reads_unless_the_request_has_the_API_key()
    {
        await using var app = await HubApp.StartInMemoryAsync(
            authorizer: new LobbyOnlyAuthorizer(),
            configure: options => options.AllowAnonymous = true,
            add: services => services.Configure<PresenceApiOptions>(api => api.ApiKey = Key)
        );
        await app.Tracker.TrackAsync("lobby", "alice", Owner.Connection("c1"));
        await app.Tracker.TrackAsync("cellar", "alice", Owner.Connection("c1"));

        foreach (var path in (string[])["presences", "count", "events"])
        {
            using var refused = await app.Http.GetAsync($"/api/topics/cellar/{path}", HttpCompletionOption.ResponseHeadersRead);
            Assert.Equal("cellar is private", (string?)(await Problem.AssertAsync(refused, HttpStatusCode.Forbidden))["detail"]);
            using var answered = await app.Http.GetAsync($"/api/topics/lobby/{path}", HttpCompletionOption.ResponseHeadersRead);
            Assert.Equal(HttpStatusCode.OK, answered.StatusCode);
        }

        await Problem.AssertAsync(await app.Http.GetAsync("/api/keys/admin"), HttpStatusCode.Forbidden);
        Assert.Equal("""["lobby"]""", (await app.GetAsync("/api/keys/alice"))["topics"]!.ToJsonString());

        app.Http.DefaultRequestHeaders.Authorization = new("Bearer", Key);
        Assert.Equal(HttpStatusCode.OK, (await app.Http.GetAsync("/api/topics/cellar/presences")).StatusCode);
        Assert.Equal("""["cellar","lobby"]""", (await app.GetAsync("/api/keys/alice"))["topics"]!.ToJsonString());
    }

    [Fact]
    public async Task The_event_stream_includes_only_topics_that_the_caller_may_list()
    {
        await using var app = await HubApp.StartInMemoryAsync(
            authorizer: new LobbyOnlyAuthorizer(),
            configure: options => options.AllowAnonymous = true,
            add: services => services.Configure<PresenceApiOptions>(api => api.ApiKey = Key)
        );
        await app.Tracker.TrackAsync("cellar", "alice", Owner.Connection("c1"));
        await app.Tracker.TrackAsync("lobby", "alice", Owner.Connection("c1"));
        await using var some = await EventReader.OpenAsync(app.Http, "/api/events");
        Assert.Equal("lobby", (string?)(await some.NextAsync("present"))["topic"]);
        Assert.Equal("synced", (await some.NextAsync())?.EventType);
        await app.Tracker.TrackAsync("cellar", "ben", Owner.Connection("c2"));
        await app.Tracker.TrackAsync("lobby", "ben", Owner.Connection("c2"));
        Assert.Equal("lobby", (string?)(await some.NextAsync("joined"))["topic"]);

        app.Http.DefaultRequestHeaders.Authorization = new("Bearer", Key);
        await using var all = await EventReader.OpenAsync(app.Http, "/api/events?prefix=cell");
        Assert.Equal("cellar", (string?)(await all.NextAsync("present"))["topic"]);
        Assert.Equal("cellar", (string?)(await all.NextAsync("present"))["topic"]);
        Assert.Equal("synced", (await all.NextAsync())?.EventType);
    }

    [Fact]
    public async Task The_event_stream_sends_keep_alives_while_all_events_are_filtered_out()
    {
        var (time, authorizer) = (new FakeTimeProvider(), new HidingAuthorizer());
        await using var app = await HubApp.StartInMemoryAsync(authorizer: authorizer, add: services =>
            services.AddSingleton<TimeProvider>(time)
        );
        using var stream = new StreamReader(await app.Http.GetStreamAsync("/api/events"));
        await ReadUntilAsync("event: synced");

        for (var n = 0; n < 3; n++)
        {
            time.Advance(TimeSpan.FromSeconds(10));
            await app.Tracker.TrackAsync($"cellar {n}", "alice", Owner.Connection("c1"));
            Assert.Equal($"cellar {n}", await authorizer.Asked.ReadAsync().AsTask().InTime());
        }

        await ReadUntilAsync(": keep-alive");

        async Task ReadUntilAsync(string line)
        {
            while (await stream.ReadLineAsync().InTime() != line) { }
        }
    }

    [Fact]
    public async Task The_event_stream_requires_the_API_key_when_there_is_no_authorizer()
    {
        await using var app = await HubApp.StartInMemoryAsync(add: services =>
            services.Configure<PresenceApiOptions>(api => api.ApiKey = Key)
        );

        await Problem.AssertAsync(await app.Http.GetAsync("/api/events"), HttpStatusCode.Unauthorized);
    }

    [Fact]
    public async Task List_permissions_are_cached_per_topic_within_a_memory_limit()
    {
        var asked = 0;
        var pool = new PresenceTracker.SignalR.Sending.BytePool(ListAccessCache.NodeBytesMax);
        using var answers = new ListAccessCache(pool);

        Assert.Equal((true, true, false), (await MayListAsync("room"), await MayListAsync("room"), await MayListAsync("secret")));
        Assert.Equal(2, asked);
        for (var n = 0; n < 100_000; n++)
            await MayListAsync($"match:{n}");

        Assert.InRange(pool.Bytes, 1, ListAccessCache.BytesMax);
        Assert.False(await MayListAsync("secret"));

        // Other streams fill the node's limit.
        pool.Add(pool.Max);
        await MayListAsync("one more");
        Assert.InRange(pool.Bytes - pool.Max, 1, 2_048);

        ValueTask<bool> MayListAsync(string topic) => new(answers.MayList(topic) ?? answers.Add(topic, ++asked > 0 && topic != "secret"));
    }

    /// <summary>Rejects every list request and records its topic.</summary>
    private sealed class HidingAuthorizer : OpenAuthorizer
    {
        private readonly Channel<string> _asked = Channel.CreateUnbounded<string>();

        public ChannelReader<string> Asked => _asked.Reader;

        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken)
        {
            _asked.Writer.TryWrite(topic);
            return new(PresenceAccess.Refused("hidden"));
        }
    }
}
