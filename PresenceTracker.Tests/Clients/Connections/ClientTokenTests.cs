using System.Threading.Channels;
using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>The .NET client renews its token on a real Host.</summary>
public sealed class ClientTokenTests : WebServerTest
{
    // The test outlasts the first token, and each renewal has over five seconds to spare for a stall of the process.
    [Fact]
    [Trait(Suite.Name, Suite.Integration)]
    public Task Renewals_lose_no_message_and_cause_no_leave() => RenewAsync(renewals: 3, lifetimeSeconds: 9, TimeSpan.Zero);

    [LongFact]
    public Task Renewals_over_HTTP_transports_lose_no_message_and_cause_no_leave() =>
        Task.WhenAll(
            RenewAsync(renewals: 4, lifetimeSeconds: 9, TimeSpan.Zero, HttpTransportType.LongPolling),
            RenewAsync(renewals: 4, lifetimeSeconds: 9, TimeSpan.Zero, HttpTransportType.ServerSentEvents)
        );

    [LongFact]
    public Task Five_renewals_of_ten_second_tokens_from_a_slow_endpoint_lose_no_message_and_cause_no_leave() =>
        RenewAsync(renewals: 5, lifetimeSeconds: 10, endpointDelay: TimeSpan.FromSeconds(4));

    [Fact]
    public async Task A_forbidden_room_is_rejoined_with_the_next_token_that_allows_it()
    {
        var host = DisposeAfterTest(await HostNode.StartAsync("--jwt-secret", TestJwts.Secret));
        var token = Token();
        var connection = new HubConnectionBuilder().WithUrl(host.Hub, http => http.AccessTokenProvider = () => token).Build();
        var client = DisposeAfterTest(new PresenceHubClient(connection));
        var room = new PresenceRoom(client, Room);
        client.Start();
        await room.JoinAsync().InTime();
        var connectionId = connection.ConnectionId;

        token = Token(topic: "elsewhere");
        await client.RenewTokenAsync().InTime();
        await Expect.UntilAsync(() => room.Error?.GetErrorCode() == PresenceErrorCodes.Forbidden, "the room to be forbidden");
        token = Token();
        await client.RenewTokenAsync().InTime();

        await Expect.UntilAsync(() => room.Status == PresenceSubscriptionStatus.Active, "the rejoin");
        Assert.Equal(connectionId, connection.ConnectionId);
    }

    [Fact]
    public async Task A_token_of_another_user_makes_the_client_rejoin_as_that_user()
    {
        var host = DisposeAfterTest(await HostNode.StartAsync("--jwt-secret", TestJwts.Secret));
        var token = Token();
        var client = DisposeAfterTest(new PresenceHubClient($"{host.Hub}", () => token));
        client.Start();
        await new PresenceRoom(client, Room).JoinAsync().InTime();

        token = Token(user: "bob");

        // The call fails or succeeds, depending on whether the server's rejection or its close arrives first.
        await Task.WhenAny(client.RenewTokenAsync()).InTime();
        await Expect.UntilAsync(() => host.Tracker.List(Room).Contains("bob"), "bob to be listed");
    }

    [Fact]
    [Trait(Suite.Name, Suite.Integration)]
    public async Task Rooms_messages_friends_and_token_expiry_work_with_a_Host_of_0_3()
    {
        using var release = HostFolder.OfRelease("0.3.0");
        var options = new HostProcessOptions("--jwt-secret", TestJwts.Secret);
        await using var host = await HostProcess.StartAsync(options with { Program = release.Program });
        var expired = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var client = new PresenceHubClient($"{host.Hub}", () => Token(expired.Task.IsCompleted ? 600 : 4));
        client.Disconnected += error =>
        {
            if ((error as HubException)?.GetErrorCode() == PresenceErrorCodes.TokenExpired)
                expired.TrySetResult();
        };
        var room = new PresenceRoom(client, Room);
        var messages = Channel.CreateUnbounded<string>();
        room.Said += message => messages.Writer.TryWrite(message.Name);
        client.Friends.Add("ann");
        client.Start();
        await room.JoinAsync().InTime();

        await expired.Task.InTime();
        await client.RenewTokenAsync().InTime();
        await Expect.UntilAsync(() => client.Friends.Status == PresenceSubscriptionStatus.Active, "the friends list to resume");
        await room.UpdateAsync(new { n = 2 }).InTime();
        await room.SendAsync("hello").InTime();

        Assert.Equal("hello", await messages.Reader.ReadAsync().AsTask().InTime());
        await Expect.UntilAsync(() => room.Keys.ContainsKey("ann") && client.Friends.Online.Contains("ann"), "ann to be listed");

        // That release has neither TrackPresence nor views.
        await room.LeaveAsync().InTime();
        await room.TrackAsync().InTime();
        using var page = client.WatchPage(Room, offset: 0, limit: 1);
        var unsupported = await Assert.ThrowsAsync<HubException>(() => page.WaitUntilActiveAsync().InTime());
        Assert.Contains("does not support views", unsupported.Message, StringComparison.Ordinal);
    }

    private static Task<string?> Token(int lifetimeSeconds = 3600, string user = "ann", string topic = Room)
    {
        var expiry = DateTimeOffset.UtcNow.AddSeconds(lifetimeSeconds).ToUnixTimeSeconds();
        var rights = $$"""{ "join": ["{{topic}}"], "friends": ["*"] }""";
        var claims = $$"""{ "sub": "{{user}}", "exp": {{expiry}}, "jti": "{{Guid.NewGuid()}}", "presence": {{rights}} }""";
        return Task.FromResult<string?>(TestJwts.Hs256(claims));
    }

    private static async Task RenewAsync(int renewals, int lifetimeSeconds, TimeSpan endpointDelay, HttpTransportType? transport = null)
    {
        await using var host = await HostNode.StartAsync("--jwt-secret", TestJwts.Secret, "--leave-grace", "0s");
        var tokenRequests = 0;
        await using var client = transport is { } only
            ? new PresenceHubClient(
                new HubConnectionBuilder().WithUrl(host.Hub, only, http => http.AccessTokenProvider = RequestTokenAsync).Build()
            )
            : new PresenceHubClient($"{host.Hub}", RequestTokenAsync);
        var room = new PresenceRoom(client, Room);
        ConcurrentQueue<int> received = [];
        ConcurrentQueue<object?> interruptions = [];
        room.Said += message => received.Enqueue(message.As<int>());
        room.MessagesMissed += interruptions.Enqueue;
        client.Disconnected += interruptions.Enqueue;
        client.TokenRenewalFailed += interruptions.Enqueue;
        client.Start();
        await room.JoinAsync().InTime();
        var joinedRef = Assert.Single(host.Tracker.List(Room)).Ref;

        // The first request is for the connection, and the last one shows that the renewal before it has completed.
        var sent = 0;
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (Volatile.Read(ref tokenRequests) < renewals + 2 && await timer.WaitForNextTickAsync(deadline.Token))
            await host.Tracker.PublishAsync(Room, "tick", sent++);

        await Expect.UntilAsync(() => received.Contains(sent - 1), "the last message");
        Assert.Empty(interruptions);
        Assert.Equal(Enumerable.Range(0, sent), received);
        Assert.Equal(joinedRef, Assert.Single(host.Tracker.List(Room)).Ref);

        async Task<string?> RequestTokenAsync()
        {
            Interlocked.Increment(ref tokenRequests);
            await Task.Delay(endpointDelay);
            return await Token(lifetimeSeconds);
        }
    }
}
