using System.Net.WebSockets;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Identity;
using PresenceTracker.SignalR.Client;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A user's sends and first connection extend a sign-in. What a client does by itself does not.</summary>
public sealed class UserActivityTests : CookieTestBase
{
    private const string Ping = """{"type":6}""";

    private static readonly string Line = Call("SendToTopic", "room", "chat", "hello");

    [Theory]
    [InlineData(SignInSetup.None)]
    [InlineData(SignInSetup.TicketStore | SignInSetup.AuthenticatesBeforeRouting)]
    public async Task A_hub_post_extends_a_sign_in_only_if_it_contains_a_send(SignInSetup setup)
    {
        string[] sends = [Line, Call("sendToTopic"), Call("Update", "room", new { }), Call("OwnMethod", 1)];
        string[] calls = ["Join", "join", "Leave", "ListenToTopic", "RenewPresenceToken", "SecondsSinceSeen", "presence.probe"];
        string[] automatic = [Ping, """{"type":8,"sequenceId":1}""", "malformed", .. calls.Select(name => Call(name, "room"))];
        await StartAsync(setup);
        List<string> extending = [];

        foreach (var record in automatic.Concat(sends))
        {
            await SignInAsync();
            var path = await OpenPollingAsync();
            if (await ExtendsSignInAsync(() => PostAsync(path, Ping, record)))
                extending.Add(record);
        }

        Assert.Equal(sends, extending);
    }

    [Theory]
    [InlineData("away", false)]
    [InlineData("busy", true)]
    public async Task An_update_extends_a_sign_in_unless_it_is_a_retry(string status, bool extends)
    {
        await StartAsync();
        await SignInAsync();
        var path = await OpenPollingAsync();
        App.Advance(2);
        await PostAsync(path, Call("Update", "room", new { status = "away" }));

        Assert.Equal(extends, await ExtendsSignInAsync(() => PostAsync(path, Call("Update", "room", new { status }))));
    }

    [Fact]
    public async Task A_Phoenix_post_extends_a_sign_in_only_if_it_contains_a_send()
    {
        string[] sends = ["chat", "broadcast", "presence_update"];
        string[] automatic = ["heartbeat", "phx_join", "phx_leave", "access_token", "presence"];
        await StartAsync();
        List<string> extending = [];

        foreach (var name in automatic.Concat(sends))
        {
            await SignInAsync();
            App.Advance(9);
            var token = JsonNode.Parse(await ReadAsync("GET /socket/longpoll?vsn=2.0.0"))!["token"];
            await SendAsync($"POST /socket/longpoll?vsn=2.0.0&token={token}", Frame(name));
            App.Advance(9);
            if (await IsSignedInAsync())
                extending.Add(name);
        }

        Assert.Equal(sends, extending);
    }

    [Fact]
    public async Task Identity_looks_up_a_chatting_user_once_per_validation_interval()
    {
        var lookups = 0;
        await StartAsync(add: services =>
            services.Configure<SecurityStampValidatorOptions>(options =>
                options.OnRefreshingPrincipal = _ => Task.FromResult(Interlocked.Increment(ref lookups))
            )
        );
        await SignInAsync();
        var path = await OpenPollingAsync();
        App.Advance(2);

        for (var line = 0; line < 35; line++)
        {
            await PostAsync(path, Line);
            await SendAsync($"GET {path}");
        }

        Assert.Equal(1, lookups);
    }

    [Theory]
    [InlineData(HttpTransportType.LongPolling, false, 5)]
    [InlineData(HttpTransportType.LongPolling, true, 5)]
    [InlineData(HttpTransportType.LongPolling, false, 200_000)]
    [InlineData(HttpTransportType.ServerSentEvents, false, 5)]
    public async Task A_call_of_a_plain_client_arrives_and_extends_the_sign_in(
        HttpTransportType transport,
        bool usesMessagePack,
        int length
    )
    {
        await StartKestrelAsync();
        var builder = new HubConnectionBuilder().WithUrl(new Uri(App.Url, "/derived"), transport, http => http.Cookies = Cookies);
        var hub = DisposeAfterTest((usesMessagePack ? builder.AddMessagePackProtocol() : builder).Build());
        await hub.StartAsync().InTime();

        Assert.True(
            await ExtendsSignInAsync(async () =>
            {
                Assert.Equal(length, await hub.InvokeAsync<int>("Measure", new string('x', length)));

                // A result can overtake the response to its post, but the next post waits for that response.
                await hub.InvokeAsync("Watch", Room);
            })
        );
    }

    [Theory]
    [InlineData(HttpTransportType.WebSockets)]
    [InlineData(HttpTransportType.ServerSentEvents)]
    [InlineData(HttpTransportType.LongPolling)]
    public async Task The_first_connection_of_our_client_extends_a_sign_in_and_a_reconnect_does_not(HttpTransportType transport)
    {
        await StartKestrelAsync();
        var hub = NewHub(transport);
        var client = DisposeAfterTest(new PresenceHubClient(hub));
        App.Advance(2);
        await client.StartAsync().InTime();
        await new PresenceRoom(client, Room).JoinAsync().InTime();
        var reconnected = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        client.Connected += () => reconnected.TrySetResult();

        App.Advance(9);
        await hub.StopAsync().InTime();
        await reconnected.Task.InTime();
        await new PresenceRoom(client, "other").JoinAsync().InTime();

        await AssertExpiresInAsync(seconds: 7);
    }

    [Theory]
    [InlineData(SignInSetup.None)]
    [InlineData(SignInSetup.TicketStore)]
    public async Task A_reopened_WebSocket_extends_a_sign_in_from_the_time_of_the_last_send(SignInSetup setup)
    {
        await StartKestrelAsync(setup);
        var hub = await ConnectAndJoinAsync();

        for (var round = 0; round < 3; round++)
        {
            App.Advance(3);
            await hub.InvokeAsync("SendToTopic", Room, "chat", "hello").InTime();
            await hub.StopAsync().InTime();
            App.Advance(2);
            hub = await ConnectAndJoinAsync();
        }

        App.Advance(9);
        await ConnectAndJoinAsync();
        await AssertExpiresInAsync(seconds: 5);
    }

    [Fact]
    public async Task Sends_from_another_browser_do_not_keep_an_idle_one_signed_in()
    {
        await StartKestrelAsync();
        var active = await ConnectAndJoinAsync();
        Cookies = new();
        await SignInAsync();

        App.Advance(9);
        await active.InvokeAsync("SendToTopic", Room, "chat", "hello").InTime();
        await ConnectAndJoinAsync();

        await AssertExpiresInAsync(seconds: 7);
    }

    [Theory]
    [InlineData("chat", 16)]
    [InlineData("heartbeat", 7)]
    public async Task A_reopened_Phoenix_socket_extends_a_sign_in_only_after_a_send(string name, int secondsLeft)
    {
        await StartKestrelAsync();
        App.Advance(9);

        for (var round = 0; round < 2; round++)
        {
            using var socket = new ClientWebSocket { Options = { Cookies = Cookies } };
            await socket.ConnectAsync(new($"ws://{App.Url.Authority}/socket/websocket?vsn=2.0.0"), default).InTime();
            await socket.SendAsync(Encoding.UTF8.GetBytes(Frame(name)), WebSocketMessageType.Text, true, default).InTime();
            await socket.ReceiveAsync(new byte[1024], default).InTime();
        }

        await AssertExpiresInAsync(secondsLeft);
    }

    private static string Call(string target, params object[] arguments) =>
        $$"""{"type":1,"invocationId":"{{Guid.NewGuid()}}","target":"{{target}}","arguments":{{JsonSerializer.Serialize(arguments)}}}""";

    private static string Frame(string name) => $$"""["1","1","{{(name == "heartbeat" ? "phoenix" : "realtime:room")}}","{{name}}",{}]""";

    private async Task StartKestrelAsync(SignInSetup setup = default)
    {
        App = DisposeAfterTest(
            await SignInApp.StartAsync(setup, "http://127.0.0.1:0", services =>
                services.AddSignalR(options => options.MaximumReceiveMessageSize = null).AddMessagePackProtocol()
            )
        );
        await SignInAsync();
    }

    private HubConnection NewHub(HttpTransportType transport) =>
        new HubConnectionBuilder()
            .WithUrl(App.Hub, transport, http =>
                (http.Cookies, http.SkipNegotiation) = (Cookies, transport == HttpTransportType.WebSockets)
            )
            .Build();

    private async Task<HubConnection> ConnectAndJoinAsync()
    {
        var hub = DisposeAfterTest(NewHub(HttpTransportType.WebSockets));
        await hub.StartAsync().InTime();
        await hub.InvokeAsync("Join", Room, "ann", new { }).InTime();
        return hub;
    }

    private async Task AssertExpiresInAsync(int seconds)
    {
        App.Advance(seconds - 1);
        Assert.Equal(HttpStatusCode.NoContent, (await SendAsync("HEAD /hubs/presence")).StatusCode);
        App.Advance(2);
        Assert.Equal(HttpStatusCode.Unauthorized, (await SendAsync(Negotiate)).StatusCode);
    }
}
