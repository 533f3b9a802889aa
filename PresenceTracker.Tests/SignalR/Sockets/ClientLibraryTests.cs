using PresenceTracker.Tests.Host;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>Frames that the Supabase and Phoenix libraries for C#, Python, Java and Kotlin send or require.</summary>
public sealed class ClientLibraryTests(ClientLibraryTests.WrappingHost host) : IClassFixture<ClientLibraryTests.WrappingHost>
{
    private readonly string _channel = $"{Guid.NewGuid():N}";

    private string Topic => $"realtime:{_channel}";

    [Fact]
    public async Task A_broadcast_from_a_channel_with_its_own_key_is_sent_as_the_user_of_the_token()
    {
        using var client = await JoinAsync("""{"config":{"presence":{"key":"tab-7"},"broadcast":{"self":true}}}""");

        await SendAsync(client, "broadcast", """{"event":"cursor","payload":{"x":1}}""");

        Assert.Equal("ann", (string?)(await ReadAsync(client, "broadcast"))["sender"]);
    }

    [Theory]
    [InlineData("""{"phx_ref":null,"a":1,"phx_ref_prev":null,"b":{"phx_ref":2}}""", """{"a":1,"b":{"phx_ref":2}}""")]
    [InlineData("""{"phx_ref":"received"}""", "{}")]
    public async Task Reserved_members_are_removed_from_a_tracked_meta(string sent, string listed)
    {
        using var client = await JoinAsync();

        await SendAsync(client, "presence", $$"""{"event":"track","payload":{{sent}}}""");

        Assert.Equal("ok", (string?)(await ReadAsync(client, "phx_reply"))["status"]);
        Assert.Equal([$"ann {listed}"], host.Node.Tracker.List(Topic).Select(presence => $"{presence.Key} {presence.Meta}"));
    }

    [Fact]
    public async Task A_system_event_names_its_channel()
    {
        using var client = await JoinAsync();

        // The first message uses up the rate limit.
        for (var i = 0; i < 2; i++)
            await SendAsync(client, "broadcast", """{"event":"cursor","payload":{}}""");

        Assert.Equal(_channel, (string?)(await ReadAsync(client, "system"))["channel"]);
    }

    [Theory]
    [InlineData("\"text\"", """{"value":"text"}""")]
    [InlineData("[1]", """{"value":[1]}""")]
    [InlineData("null", """{"value":null}""")]
    [InlineData("""{"a":1}""", """{"a":1}""")]
    public async Task With_wrapping_enabled_every_payload_arrives_as_an_object(string published, string received)
    {
        using var supabase = await JoinAsync();
        using var phoenix = await JoinAsync("""{"key":"ann"}""");

        await host.Node.Tracker.PublishAsync(Topic, "news", JsonElement.Parse(published));

        Assert.Equal(received, (await ReadAsync(supabase, "broadcast"))["payload"]!.ToJsonString());
        Assert.Equal(received, (await ReadAsync(phoenix, "news")).ToJsonString());
    }

    private static async Task<JsonNode> ReadAsync(SocketClient client, string name)
    {
        while (true)
        {
            var frame = JsonNode.Parse((await client.ReadAsync())!)!;
            if ((string?)frame["event"] == name)
                return frame["payload"]!;
        }
    }

    // Like Supabase's C# client, this sends the user's token with the connection and not with the join.
    private async Task<SocketClient> JoinAsync(string payload = """{"config":{}}""")
    {
        var url = new Uri($"ws://{host.Node.Url.Authority}/realtime/v1/websocket?apikey={TestJwts.Hs256()}&vsn=1.0.0");
        var client = await SocketClient.ConnectToAsync(url);
        await SendAsync(client, "phx_join", payload);
        Assert.Equal("ok", (string?)(await ReadAsync(client, "phx_reply"))["status"]);
        return client;
    }

    private Task SendAsync(SocketClient client, string name, string payload) =>
        client.SendAsync($$"""{"topic":"{{Topic}}","event":"{{name}}","payload":{{payload}},"ref":"1"}""");

    public sealed class WrappingHost : IAsyncLifetime
    {
        internal HostNode Node { get; private set; } = null!;

        public async Task InitializeAsync() =>
            Node = await HostNode.StartAsync(
                $"--jwt-secret={TestJwts.Secret}",
                "--jwt-topics=*",
                "--hub-wrap-socket-payloads",
                "--hub-messages-burst=1",
                "--hub-messages-per-second=0.01"
            );

        public async Task DisposeAsync() => await Node.DisposeAsync();
    }
}
