using PresenceTracker.Clients;

namespace PresenceTracker.Tests.Clients.Gateway;

/// <summary>How a node executes the calls of a <see cref="PresenceClient"/>.</summary>
public sealed class ClientCallExecutorTests
{
    [Fact]
    public async Task A_full_node_rejects_new_presences_and_renews_existing_ones()
    {
        await using var node = PresenceNode.StartInMemory(new PresenceTrackerOptions { Hocon = "presence.limits.presences = 1" });
        var executor = new ClientCallExecutor(node.Tracker);
        var (ann, bob) = (CallOf("ann"), CallOf("bob"));
        await executor.ServeAsync(new ClientMessage.ClientCalls(1, [ann], []));

        var results = await executor.ServeAsync(new ClientMessage.ClientCalls(2, [ann, bob], []));

        Assert.Equal(["ann"], node.Tracker.List("room:1").Keys);
        Assert.Null(results.Leases[0].Refusal);
        Assert.StartsWith("Limit exceeded for presences: 2 on this node", results.Leases[1].Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_banned_key_cannot_be_renewed_but_can_be_untracked()
    {
        await using var node = PresenceNode.StartInMemory();
        var executor = new ClientCallExecutor(node.Tracker);
        var (ann, bob) = (CallOf("ann"), CallOf("bob"));
        await executor.ServeAsync(new ClientMessage.ClientCalls(1, [ann, bob], []));
        await node.Tracker.BanAsync("bob", TimeSpan.FromMinutes(5), "spam", "room:1");

        var results = await executor.ServeAsync(new ClientMessage.ClientCalls(2, [bob, ann], []));

        Assert.Equal(["ann"], node.Tracker.List("room:1").Keys);
        Assert.Matches("^banned until .*: spam$", results.Leases[0].Refusal);
        Assert.Null(results.Leases[1].Refusal);
        Assert.Null((await executor.ServeAsync(new ClientMessage.ClientCalls(3, [new LeaseCall.End(bob.Id)], []))).Leases[0].Refusal);
    }

    private static LeaseCall CallOf(string key) =>
        new LeaseCall.Renewal(
            new PresenceId("room:1", key, Owner.Lease(TimeSpan.FromSeconds(30), "client").Id),
            TimeSpan.FromSeconds(30),
            Meta.Empty
        );
}
