namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>The long-polling transport of Phoenix.</summary>
public sealed class LongPollTests
{
    private const string Path = "/socket/longpoll?vsn=2.0.0";
    private const string Join = """["1","1","room:1","phx_join",{"key":"ann"}]""";

    [Fact]
    public async Task Polls_return_the_replies_to_posted_frames_and_an_aborted_poll_ends_the_session()
    {
        await using var app = await HubApp.StartInMemoryAsync("presence.leave-grace = 0 s");
        var token = await OpenAsync(app.Http);

        Assert.Equal("""{"status":200}""", await PostAsync(app.Http, token, Join + "\n" + """[null,"2","phoenix","heartbeat",{}]"""));
        var received = new List<string>();
        while (received.Count < 3)
        {
            var polled = await PollAsync(app.Http, token);
            Assert.Equal((200, token), ((int)polled["status"]!, (string)polled["token"]!));
            received.AddRange(polled["messages"]!.AsArray().Select(frame => (string)frame!));
        }

        Assert.Equal("""["1","1","room:1","phx_reply",{"status":"ok","response":{}}]""", received[0]);
        Assert.Contains("""[null,"2","phoenix","phx_reply",{"status":"ok","response":{}}]""", received);
        Assert.Equal(["ann"], app.Tracker.List("room:1").Keys);

        using (var leaving = new CancellationTokenSource())
        {
            var poll = app.Http.GetAsync($"{Path}&token={token}", leaving.Token);
            await leaving.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => poll);
        }

        await Expect.UntilAsync(() => !app.Tracker.List("room:1").Contains("ann"), "the client to leave");
        AssertRejected(410, "NotFound", await PostAsync(app.Http, token, Join));
    }

    /// <summary>
    /// Phoenix returns 410 with a new token, after which phoenix.js before 1.8 does not rejoin. A 500 makes it reconnect.
    /// </summary>
    [Fact]
    public async Task An_unknown_session_or_invalid_request_gets_an_error_without_a_new_token()
    {
        await using var app = await HubApp.StartInMemoryAsync();

        AssertRejected(500, "NotFound", await app.Http.GetStringAsync(Path + "&token=of-another-node"));
        AssertRejected(403, "InvalidRequest", await app.Http.GetStringAsync("/socket/longpoll?vsn=3.0.0"));
        AssertRejected(410, "InvalidRequest", await PostAsync(app.Http, await OpenAsync(app.Http), "neither JSON nor Base64!"));
    }

    [Fact]
    public async Task The_API_key_is_required_and_is_accepted_in_the_Phoenix_header()
    {
        await using var node = await HostNode.StartAsync("--api-key", "secret");
        AssertRejected(403, "Unauthenticated", await node.Http.GetStringAsync(Path));

        node.Http.DefaultRequestHeaders.Add("X-Phoenix-AuthToken", "secret");
        var token = await OpenAsync(node.Http);

        // phoenix.js sends the header with polls, but not with posts.
        node.Http.DefaultRequestHeaders.Clear();
        Assert.Equal("""{"status":200}""", await PostAsync(node.Http, token, Join));
        AssertRejected(403, "Unauthenticated", await PostAsync(node.Http, "guessed", Join));
    }

    [Fact]
    public async Task Blank_lines_do_not_count_toward_the_frame_limit()
    {
        await using var node = await HostNode.StartAsync();
        var token = await OpenAsync(node.Http);

        Assert.Equal("""{"status":200}""", await PostAsync(node.Http, token, new string('\n', 100) + Join));
    }

    [Fact]
    public async Task Shutdown_completes_pending_polls_with_an_error()
    {
        await using var node = await HostNode.StartAsync();
        var token = await OpenAsync(node.Http);
        var polled = new RequestObserver();
        using var requests = node.Services.GetRequiredService<DiagnosticListener>().Subscribe(polled);
        var poll = PollAsync(node.Http, token);
        await polled.Task.InTime();

        var stopping = node.StopAsync();

        Assert.Equal(500, (int)(await poll)["status"]!);
        await stopping.InTime();
    }

    internal static async Task<string> OpenAsync(HttpClient http)
    {
        var opened = JsonNode.Parse(await http.GetStringAsync(Path + "&token=null").InTime())!;
        Assert.Equal(410, (int)opened["status"]!);
        return (string)opened["token"]!;
    }

    internal static async Task<JsonNode> PollAsync(HttpClient http, string token) =>
        JsonNode.Parse(await http.GetStringAsync($"{Path}&token={token}").InTime())!;

    internal static async Task<string> PostAsync(HttpClient http, string token, string frames)
    {
        using var body = new StringContent(frames, Encoding.UTF8, "application/x-ndjson");
        using var answer = await http.PostAsync($"{Path}&token={token}", body).InTime();
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        return await answer.Content.ReadAsStringAsync();
    }

    /// <summary>Completes when ASP.NET Core starts to handle a request.</summary>
    private sealed class RequestObserver : TaskCompletionSource, IObserver<KeyValuePair<string, object?>>
    {
        public void OnNext(KeyValuePair<string, object?> value)
        {
            if (value.Key == "Microsoft.AspNetCore.Hosting.HttpRequestIn.Start")
                TrySetResult();
        }

        public void OnError(Exception error) { }

        public void OnCompleted() { }
    }

    private static void AssertRejected(int status, string code, string answer)
    {
        var json = JsonNode.Parse(answer)!;
        Assert.Equal((status, code), ((int)json["status"]!, (string?)json["code"]));
        Assert.Null(json["token"]);
    }
}
