using PresenceTracker.Clients;

namespace PresenceTracker.Tests.Clients;

/// <summary>What a node does with the calls of programs outside the cluster.</summary>
public sealed class ClientCallServingTests
{
    [Fact]
    public async Task A_full_node_refuses_what_is_new_and_renews_the_rest()
    {
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "presence.limits.presences = 1" });
        var serving = new ClientCallExecutor(node.Tracker);
        var (ann, bob) = (CallOf("ann"), CallOf("bob"));
        await serving.ServeAsync(new ClientMessage.ClientCalls(1, [ann], []));

        var results = await serving.ServeAsync(new ClientMessage.ClientCalls(2, [ann, bob], []));

        Assert.Equal(["ann"], node.Tracker.List("room:1").Keys);
        Assert.Null(results.Leases[0].Refusal);
        Assert.StartsWith("Limit exceeded for presences: 2 on this node", results.Leases[1].Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_is_banned_does_not_return_by_a_renewal_and_may_be_ended()
    {
        await using var node = PresenceNode.StartInMemory();
        var serving = new ClientCallExecutor(node.Tracker);
        var (ann, bob) = (CallOf("ann"), CallOf("bob"));
        await serving.ServeAsync(new ClientMessage.ClientCalls(1, [ann, bob], []));
        var ban = new PresenceBan(DateTimeOffset.UtcNow.AddMinutes(5), "spam", "room:1");
        await node.Tracker.TrackAsync(Tracker.BansTopic, PresenceBan.KeyPrefix + "bob", Owner.Lease(TimeSpan.FromMinutes(5), "ban"), ban);
        await node.Tracker.UntrackKeyAsync("room:1", "bob");

        var results = await serving.ServeAsync(new ClientMessage.ClientCalls(2, [bob, ann], []));

        Assert.Equal(["ann"], node.Tracker.List("room:1").Keys);
        Assert.Matches("^banned until .*: spam$", results.Leases[0].Refusal);
        Assert.Null(results.Leases[1].Refusal);
        Assert.Null((await serving.ServeAsync(new ClientMessage.ClientCalls(3, [LeaseCall.End(bob.Id)], []))).Leases[0].Refusal);
    }

    private static LeaseCall CallOf(string key) =>
        LeaseCall.Renewal(
            new PresenceId("room:1", key, Owner.Lease(TimeSpan.FromSeconds(30), "client").Id),
            TimeSpan.FromSeconds(30),
            Meta.Empty
        );
}
