using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Host;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>Issues tokens, and checks that the .NET client renews them on a real Host without an interruption.</summary>
internal static class TokenScenario
{
    private const string Room = "room:1";

    public static Task<string?> Token(int lifetimeSeconds = 3600, string user = "ann", string topic = Room)
    {
        var expiry = DateTimeOffset.UtcNow.AddSeconds(lifetimeSeconds).ToUnixTimeSeconds();
        var rights = $$"""{ "join": ["{{topic}}"], "friends": ["*"] }""";
        var claims = $$"""{ "sub": "{{user}}", "exp": {{expiry}}, "jti": "{{Guid.NewGuid()}}", "presence": {{rights}} }""";
        return Task.FromResult<string?>(TestJwts.Hs256(claims));
    }

    public static async Task RenewAsync(int renewals, int lifetimeSeconds, TimeSpan endpointDelay, HttpTransportType? transport = null)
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
        room.MessageReceived += message => received.Enqueue(message.As<int>());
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
