using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Library.Diagnostics;

namespace PresenceTracker.Tests.SignalR.Sending;

/// <summary>Limits on what a client sends. The clock only moves when a test advances it.</summary>
public sealed class RateLimitTests : WebServerTest
{
    private const string MessageRateError = "(option: MessagesBurst, MessagesPerSecond)";
    private const string ByteRateError = "(option: MessageBytesBurst, MessageBytesPerSecond)";

    private readonly FakeTimeProvider _time = new();
    private readonly RecordingLoggerProvider _log = new("");

    [Fact]
    public void The_defaults_pass_cursors_in_eight_rooms_and_the_largest_message_and_stop_a_send_loop()
    {
        var limiter = new MessageRateLimiter(new PresenceHubOptions(), _time);
        for (var frame = 0; frame < 60 * 60; frame++)
        {
            _time.Advance(TimeSpan.FromSeconds(1) / 60);
            for (var room = 0; room < 8; room++)
                Send(200);
        }

        _time.Advance(TimeSpan.FromSeconds(1));
        Send(16 * 1024 * 1024);
        _time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(139, Enumerable.Range(0, 1_500).Count(_ => Record.Exception(() => Send(30_000)) is null));

        void Send(int bytes)
        {
            limiter.TakeMessage();
            limiter.TakeBytes(bytes);
        }
    }

    [Fact]
    public async Task Rejected_sends_count_against_the_limit_and_log_no_stack_trace()
    {
        var app = await StartAsync(options => options.MessagesBurst = 10);
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        await using var client = await SignalRClient.ConnectAsync(app);

        for (var n = 0; n < 50; n++)
            await client.AssertRejectedAsync(n < 10 ? "Join the topic" : MessageRateError, "SendToTopic", Room, "said", n);

        Assert.Equal(
            (10, 40),
            (metrics.Read("presence.clients.refused", "code=Forbidden"), metrics.Read("presence.clients.refused", "code=RateLimited"))
        );
        Assert.DoesNotContain(_log.Entries, entry => entry.Level >= LogLevel.Error || entry.Exception is not null);
        await client.JoinAndReadStateAsync(Room, "ann");
        _time.Advance(TimeSpan.FromSeconds(1));
        await client.CallAsync("SendToTopic", Room, "said", 1);
    }

    [Fact]
    public async Task Socket_errors_name_the_exceeded_limit()
    {
        var app = await StartAsync(options => options.MessageBytesBurst = 1_000);
        var text = new string('x', 900);
        using var client = await SocketClient.ConnectAsync(app.Url);
        await client.JoinAsync(Room, """{"key":"ann"}""");
        for (var n = 0; n < 2; n++)
            await client.SendAsync($"""["1","2","{Room}","said","{text}"]""");
        var replies = await client.ReadRepliesAsync(2);
        Assert.Contains("\"ok\"", replies[0], StringComparison.Ordinal);
        Assert.EndsWith(ByteRateError + ".\",\"code\":\"RateLimited\"}}]", replies[1], StringComparison.Ordinal);

        foreach (var (ack, answer) in ((string, string)[])[("true", "\"phx_reply\""), ("false", "\"system\"")])
        {
            var config = new { broadcast = new { ack }, presence = new { enabled = false } };
            await client.SendAsync(JsonSerializer.Serialize<object[]>(["1", "1", $"realtime:{ack}", "phx_join", new { config }]));
            await client.ReadRepliesAsync(1);
            await client.SendAsync($$"""["1","2","realtime:{{ack}}","broadcast",{"event":"said","payload":"{{text}}"}]""");
            var frame = await client.ReadAsync();
            if (frame!.Contains(text, StringComparison.Ordinal))
                frame = await client.ReadAsync();
            Assert.Matches(answer + ".*RateLimited", frame);
        }
    }

    [Fact]
    public async Task HTTP_limits_are_per_user_and_backends_are_exempt()
    {
        var app = await StartAsync(options => options.MessagesBurst = 2);
        foreach (var user in (string[])["ann", "bob"])
        {
            await app.Tracker.TrackAsync(Room, user, Owner.Connection(user));
            for (var n = 0; n < 2; n++)
                Assert.Equal(HttpStatusCode.NoContent, (await PostAsync(user)).StatusCode);
            using var refused = await PostAsync(user);
            Assert.Contains(
                MessageRateError,
                (string?)(await Problem.AssertAsync(refused, HttpStatusCode.TooManyRequests))["detail"],
                StringComparison.Ordinal
            );
            Assert.NotNull(refused.Headers.RetryAfter);
        }

        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        Assert.InRange(metrics.Read("presence.clients.memory", "kind=RateLimiters"), 800, 1_000);
        app.Http.DefaultRequestHeaders.Authorization = new("Bearer", "secret");
        await using var backend = new HubConnectionBuilder()
            .WithUrl(app.Hub, http => http.Headers["Authorization"] = "Bearer secret")
            .Build();
        await backend.StartAsync().InTime();
        await backend.InvokeAsync("Join", Room, "bot", null).InTime();
        for (var n = 0; n < 5; n++)
        {
            Assert.Equal(HttpStatusCode.NoContent, (await PostAsync("ann")).StatusCode);
            await backend.InvokeAsync("SendToTopic", Room, "said", n).InTime();
        }

        Task<HttpResponseMessage> PostAsync(string user) =>
            app.Http.PostAsync($"/api/topics/{Room}/messages?user={user}", new StringContent("1"));
    }

    [Theory]
    [InlineData(false, 33, 1, "RateLimited")]
    [InlineData(true, 5, 1, "RateLimited")]
    [InlineData(false, 3, 900_000, "Overloaded")]
    [InlineData(true, 3, 900_000, "Overloaded")]
    public async Task Uploads_in_progress_are_limited_per_client_and_per_node(bool polls, int count, int bytes, string code)
    {
        var app = await StartAsync(options => options.NodeQueueBytesMax = 4_000_000);
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        var path = polls
            ? "/socket/longpoll?vsn=2.0.0&token=" + (await app.GetAsync("/socket/longpoll?vsn=2.0.0"))["token"]
            : $"/api/topics/{Room}/messages?user=ann";
        var clients = new List<TcpClient>();
        for (var n = 0; n < count; n++)
        {
            clients.Add(new TcpClient(app.Url.Host, app.Url.Port));
            await clients[n]
                .GetStream()
                .WriteAsync(
                    Encoding.UTF8.GetBytes(
                        $"POST {path} HTTP/1.1\r\nHost: x\r\nContent-Length: {bytes + 8}\r\n\r\n{new string('1', bytes)}"
                    )
                );
        }

        var refused = await Task.WhenAny(
                clients.Select(async client =>
                {
                    var reader = new StreamReader(client.GetStream());
                    string? line;
                    do line = await reader.ReadLineAsync();
                    while (line?.Contains("\"code\"", StringComparison.Ordinal) == false);
                    return line;
                })
            )
            .InTime();

        Assert.Contains(code, await refused, StringComparison.Ordinal);
        clients.ForEach(client => client.Dispose());
        await Expect.UntilAsync(() => metrics.Read("presence.clients.memory", "kind=Uploads") == 0, "the memory to be released");
    }

    [Fact]
    public async Task The_oldest_socket_that_has_not_authenticated_is_closed_when_there_are_too_many()
    {
        var app = await StartAsync(options => (options.AllowAnonymous, options.NodeQueueBytesMax) = (false, 64 * 1024));
        using var metrics = new MeterProbe(app.Tracker.Self.Address);
        using var oldest = await SocketClient.ConnectAsync(app.Url);
        await oldest.HeartbeatAsync();

        using var newest = await SocketClient.ConnectAsync(app.Url);

        Assert.Equal((null, "Overloaded"), (await oldest.ReadAsync(), oldest.CloseReason));
        await newest.HeartbeatAsync();
        Assert.Equal(64 * 1024, metrics.Read("presence.clients.memory", "kind=Unauthenticated"));
    }

    [Fact]
    public async Task A_hub_call_that_is_too_deep_or_too_large_gets_an_error_that_names_the_limit()
    {
        var app = await StartAsync(_ => { });
        using var client = await RawHubSocket.ConnectAsync(app.Hub);
        Assert.Equal("{}", await client.ReadRecordAsync());

        await client.SendAsync(Call(new string('[', 70) + new string(']', 70)));
        Assert.Matches(
            "^\\{\"type\":3,\"invocationId\":\"7\",\"error\":.*TooLargeHubException: .*at most 64 levels",
            await client.ReadRecordAsync()
        );

        await client.SendAsync(Call($"\"{new string('x', 40_000)}\""));
        Assert.Matches("^\\{\"type\":7,.*32768 bytes \\(option: MaximumReceiveMessageSize\\)", await client.ReadRecordAsync());

        static string Call(string payload) =>
            $$"""{"type":1,"arguments":["{{Room}}","said",{{payload}}],"target":"SendToTopic","invocationId":"7"}""";
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public async Task A_node_rejects_more_than_10_000_long_polling_sessions()
    {
        var app = await StartAsync(_ => { });
        using var http = new HttpClient { BaseAddress = app.Url };
        await Parallel.ForAsync(0, 10_000, async (_, _) => Assert.Contains("\"token\"", await OpenAsync(), StringComparison.Ordinal));

        Assert.Contains("Overloaded", await OpenAsync(), StringComparison.Ordinal);

        Task<string> OpenAsync() => http.GetStringAsync("/socket/longpoll?vsn=2.0.0");
    }

    private async Task<HubApp> StartAsync(Action<PresenceHubOptions> configure) =>
        DisposeAfterTest(
            await HubApp.StartAsync(configure: configure, map: HubApp.SignInByQuery, add: services =>
                services
                    .Configure<PresenceHubOptions>(options => options.AllowAnonymous ??= true)
                    .AddSingleton<TimeProvider>(_time)
                    .AddSingleton<ILoggerProvider>(_log)
                    .Configure<PresenceApiOptions>(api => api.ApiKey = "secret")
            )
        );
}
