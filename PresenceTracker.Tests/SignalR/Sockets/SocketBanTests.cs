namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>After a reconnect, Phoenix and Supabase clients rejoin every channel that did not receive <c>phx_close</c>.</summary>
public sealed class SocketBanTests
{
    [Fact]
    public async Task A_ban_from_one_room_closes_only_that_channel()
    {
        var authorizer = new HangingAuthorizer();
        await using var app = await HubApp.StartInMemoryAsync(authorizer: authorizer, configure: options => options.TopicsMax = 5);
        using var ann = await SocketClient.ConnectAsync(app.Url);
        await ann.JoinAsync("room:1", """{"key":"ann"}""");
        await ann.JoinAsync("room:2", """{"key":"ann"}""");
        await ann.JoinAsync("watched");

        // The authorizer blocks a join of the topic "silent", and a second join waits behind it.
        await ann.SendAsync("""["1","1","silent","phx_join",{"key":"ann"}]""");
        await ann.SendAsync("""["2","2","silent","phx_join",{"key":"ann"}]""");
        await authorizer.Asked.InTime();

        await app.Tracker.BanAsync("ann", TimeSpan.FromMinutes(5), "spam", topic: "room:1");

        Assert.Equal(
            """["1","1","room:1","phx_close",{"reason":"spam","code":"Disconnected"}]""",
            Assert.Single(await ReadUntilClosedAsync(ann))
        );
    }

    [Fact]
    public async Task A_ban_from_the_only_joined_room_does_not_close_watched_channels()
    {
        await using var app = await HubApp.StartInMemoryAsync();
        using var ann = await SocketClient.ConnectAsync(app.Url);
        await ann.JoinAsync("room:1", """{"key":"ann"}""");
        await ann.JoinAsync("watched");
        // The state can arrive before the server has finished the join, and a ban rejects a join that is in progress.
        await ann.HeartbeatAsync();

        await app.Tracker.BanAsync("ann", TimeSpan.FromMinutes(5), "spam", topic: "room:1");

        Assert.Equal(
            """["1","1","room:1","phx_close",{"reason":"spam","code":"Disconnected"}]""",
            Assert.Single(await ReadUntilClosedAsync(ann))
        );
    }

    /// <returns>
    /// The distinct frames other than diffs, until the connection closes. A frame can arrive twice, because both the ban call and the
    /// replicated ban kick the client.
    /// </returns>
    private static async Task<IReadOnlySet<string>> ReadUntilClosedAsync(SocketClient client)
    {
        HashSet<string> frames = [];
        while (await client.ReadAsync() is { } frame)
        {
            if (!frame.Contains("\"presence_diff\"", StringComparison.Ordinal))
                frames.Add(frame);
        }

        return frames;
    }
}
