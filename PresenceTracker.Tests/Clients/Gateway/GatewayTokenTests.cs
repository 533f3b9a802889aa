namespace PresenceTracker.Tests.Clients.Gateway;

[Trait(Suite.Name, Suite.Slow)]
public sealed class GatewayTokenTests
{
    private const string Token = "the-token-of-the-cluster";
    private const string PreviousToken = "the-token-before-the-rotation";

    [Fact]
    public async Task A_gateway_that_requires_the_token_serves_only_clients_with_the_current_or_previous_one()
    {
        var port = FreePorts.Take();
        await using var node = PresenceNode.Start(
            new PresenceTrackerOptions
            {
                NodePort = port,
                Token = Token,
                PreviousToken = PreviousToken,
                Hocon = $$"""
                akka { loglevel = OFF, actor.provider = cluster }
                akka.cluster { seed-nodes = ["akka.tcp://presence@127.0.0.1:{{port}}"], periodic-tasks-initial-delay = 100 ms }
                akka.cluster.leader-actions-interval = 100 ms
                presence.cluster { gateway = on, gateway-requires-token = on }
                """,
            }
        );
        await node.Tracker.Ready.InTime();

        await Task.WhenAll(
            ServedAsync(Token),
            ServedAsync(PreviousToken),
            RejectedAsync(null),
            RejectedAsync("a-token-of-another-cluster")
        );

        Assert.Empty(node.Tracker.List("rejected"));

        PresenceClient Start(string? token) =>
            PresenceClient.Start(
                new PresenceClientOptions
                {
                    ContactPoints = { node.Tracker.Self.Address },
                    Token = token,
                    Hocon = "akka.loglevel = OFF",
                }
            );

        async Task ServedAsync(string token)
        {
            await using var client = Start(token);
            await client.TrackOrUpdateAsync(token, "ann").InTime();
            Assert.Equal(["ann"], (await client.ListAsync(token).InTime()).Keys);
        }

        async Task RejectedAsync(string? token)
        {
            await using var client = Start(token);
            Task[] calls = [client.TrackOrUpdateAsync("rejected", "eve"), client.CountAsync(Token), client.ListAsync(Token)];
            foreach (var call in calls)
            {
                Assert.Equal(
                    PresenceErrorCode.Unauthenticated,
                    (await Assert.ThrowsAsync<RefusedByClusterException>(() => call.InTime())).Code
                );
            }
        }
    }
}
