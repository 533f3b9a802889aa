using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Hubs;
using PresenceTracker.Tests.Library.Messages;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>Supabase's broadcasts over HTTP. The access table covers tokens, bans and the authorizer.</summary>
public sealed class HttpBroadcastTests : WebServerTest
{
    private const string Batch = "/realtime/v1/api/broadcast";
    private const string One = Batch + "/lobby/events/said";
    private const string Message = """{"topic":"lobby","event":"said","payload":1}""";

    [Fact]
    public async Task An_application_that_maps_only_the_socket_has_no_such_route()
    {
        await using var app = await HubApp.StartInMemoryAsync(map: app => app.MapPresenceSocket("/realtime/v1/websocket"));

        foreach (var path in (string[])[Batch, One])
            Assert.StartsWith("404", await PostAsync(app, path, "{}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Names_arrive_as_sent_and_private_channels_stay_separate()
    {
        await using var host = await HubApp.StartAsync(map: app => app.MapPresenceBroadcast());
        await using var open = await host.Tracker.SubscribeMessagesAsync("realtime:a/b%2Fé");
        await using var closed = await host.Tracker.SubscribeMessagesAsync("realtime-private:a/b%2Fé");
        var path = $"{Batch}/{Uri.EscapeDataString("a/b%2Fé")}/events/x%2Fy";

        Assert.Equal("202 ", await PostAsync(host, path, "1"));
        Assert.Equal("202 ", await PostAsync(host, path + "?private=true", "2"));
        Assert.Equal(
            "202 ",
            await PostAsync(
                host,
                Batch,
                """{"messages":[{"topic":"a/b%2Fé","event":"e","payload":3,"private":true},{"topic":"a/b%2Fé","event":"e"}]}"""
            )
        );

        Assert.Equal(["x/y in realtime:a/b%2Fé: 1", "e in realtime:a/b%2Fé: {}"], (await open.TakeAsync(2)).Select(sent => $"{sent}"));
        Assert.Equal([2, 3], (await closed.TakeAsync(2)).Select(sent => sent.As<int>()));
    }

    [Fact]
    public async Task An_invalid_request_is_rejected_with_its_cause_and_sends_nothing()
    {
        var app = await StartAsync();
        await using var messages = await app.Tracker.SubscribeMessagesAsync("realtime:lobby");
        var large = $"\"{new string('x', 70_000)}\"";

        foreach (
            var (path, body, response) in new[]
            {
                (Batch, "", "^400.*not valid JSON"),
                (Batch, "[]", "^400.*'messages' array"),
                (Batch, """{"messages":[],"messages":[]}""", "^400.*not valid JSON"),
                (Batch, BatchOf(Message, "null"), "^400.*'topic' and an 'event'"),
                (Batch, BatchOf("""{"topic":"\ud83d","event":"e"}"""), "^400.*unpaired surrogate"),
                (Batch, BatchOf("""{"topic":"lobby","event":""}"""), "^400.*message name"),
                (Batch, BatchOf("""{"topic":"lobby","event":"e","persist":true}"""), "^400.*persist"),
                (Batch, BatchOf([.. Enumerable.Repeat(Message, 101)]), "^400.*at most 100"),
                (Batch, BatchOf($$"""{"topic":"lobby","event":"e","payload":{{large}}}"""), "^413.*65536"),
                (One, large, "^413.*65536"),
                (One, "{", "^400.*InvalidPayload"),
                (One + "?private=maybe", "1", "^400.*true or false"),
                (One + "?persist[ttl]=60", "1", "^400.*persist"),
            }
        )
            Assert.Matches(response, await PostAsync(app, path, body));
        Assert.Matches("^400.*Binary payloads", await PostAsync(app, One, "1", ("Content-Type", "application/octet-stream")));

        Assert.Equal("202 ", await PostAsync(app, One, "\uFEFF7"));
        Assert.Equal(7, (await messages.TakeAsync(1))[0].As<int>());
    }

    [Fact]
    public async Task A_user_who_may_not_subscribe_to_a_channel_cannot_send_to_it()
    {
        var app = await StartAsync(authorizer: new UnlistableAuthorizer());

        Assert.Matches("^403.*\"message\":\"Private.\"", await PostAsync(app, One + "?user=ann", "1"));
    }

    [Fact]
    public async Task Each_broadcast_of_a_batch_counts_against_the_rate_limit_of_its_user()
    {
        var app = await StartAsync(services =>
            services.Configure<PresenceHubOptions>(hub => (hub.MessagesBurst, hub.MessagesPerSecond) = (2, 0.001))
        );

        Assert.Matches("^429.*\"sent\":2", await PostAsync(app, Batch + "?user=ann", BatchOf(Message, Message, Message)));
        Assert.Matches("^429.*\"sent\":0", await PostAsync(app, One + "?user=ann", "1"));
        Assert.Equal("202 ", await PostAsync(app, One + "?user=bob", "1"));
    }

    [Fact]
    public async Task Only_an_origin_that_may_open_the_socket_can_send()
    {
        var app = await StartAsync(services =>
            services.Configure<WebSocketOptions>(sockets => sockets.AllowedOrigins.Add("https://a.example"))
        );

        Assert.Matches("^403.*AllowedOrigins", await PostAsync(app, One, "1", ("Origin", "https://b.example")));
        Assert.Matches("^400.*Content-Type", await PostAsync(app, One, "1", ("Content-Type", "text/plain")));
        Assert.Equal("202 ", await PostAsync(app, One, "1", ("Origin", "https://a.example")));
    }

    [Fact]
    public async Task A_Host_checks_its_API_key_and_the_origin()
    {
        await using var host = await HostNode.StartAsync("--api-key", "the-api-key");

        Assert.Matches("^401", await PostAsync(host, One, "1", ("apikey", "anon")));
        Assert.Matches("^401", await PostAsync(host, Batch, BatchOf(Message)));
        Assert.Matches("^403", await PostAsync(host, One, "1", ("apikey", "the-api-key"), ("Origin", "https://b.example")));
        Assert.Equal("202 ", await PostAsync(host, One, "1", ("apikey", "the-api-key")));
    }

    private static string BatchOf(params string[] messages) => $$"""{"messages":[{{string.Join(',', messages)}}]}""";

    /// <returns>The status code, followed by the body.</returns>
    private static async Task<string> PostAsync(WebServer server, string path, string body, params (string Name, string Value)[] headers)
    {
        var type = headers.FirstOrDefault(header => header.Name == "Content-Type").Value ?? "application/json";
        using var request = new HttpRequestMessage(HttpMethod.Post, path) { Content = new StringContent(body, Encoding.UTF8, type) };
        foreach (var (name, value) in headers)
            request.Headers.TryAddWithoutValidation(name, value);
        using var response = await server.Http.SendAsync(request);
        return $"{(int)response.StatusCode} {Regex.Unescape(await response.Content.ReadAsStringAsync())}";
    }

    private async Task<HubApp> StartAsync(Action<IServiceCollection>? add = null, IPresenceAuthorizer? authorizer = null) =>
        DisposeAfterTest(await HubApp.StartInMemoryAsync(add: add, authorizer: authorizer, map: app =>
            {
                HubApp.SignInByQuery(app);
                app.MapPresenceBroadcast();
            }));

    private sealed class UnlistableAuthorizer : OpenAuthorizer
    {
        public override ValueTask<PresenceAccess> MayListAsync(PresenceCaller caller, string topic, CancellationToken cancellationToken) =>
            new(PresenceAccess.Refused("Private."));
    }
}
