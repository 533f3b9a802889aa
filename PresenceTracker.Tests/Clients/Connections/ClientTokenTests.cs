using Microsoft.AspNetCore.Http.Connections;
using PresenceTracker.SignalR.Client;
using PresenceTracker.Tests.Host;
using static PresenceTracker.Tests.Clients.Connections.TokenScenario;

namespace PresenceTracker.Tests.Clients.Connections;

/// <summary>The .NET client renews its token on a real Host.</summary>
public sealed class ClientTokenTests : WebServerTest
{
    // The test outlasts the first token, and each renewal has over five seconds to spare for a stall of the process.
    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public Task Renewals_lose_no_message_and_cause_no_leave() => RenewAsync(renewals: 3, lifetimeSeconds: 9, TimeSpan.Zero);

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public Task Renewals_over_HTTP_transports_lose_no_message_and_cause_no_leave() =>
        Task.WhenAll(
            RenewAsync(renewals: 4, lifetimeSeconds: 9, TimeSpan.Zero, HttpTransportType.LongPolling),
            RenewAsync(renewals: 4, lifetimeSeconds: 9, TimeSpan.Zero, HttpTransportType.ServerSentEvents)
        );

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
}
