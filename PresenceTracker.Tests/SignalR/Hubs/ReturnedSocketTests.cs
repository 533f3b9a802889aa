namespace PresenceTracker.Tests.SignalR.Hubs;

/// <summary>
/// A connection stops counting toward its user's limits when its socket is lost, and counts again after a stateful reconnect.
/// </summary>
public sealed class ReturnedSocketTests
{
    [Fact]
    public async Task A_reconnect_that_races_with_the_end_of_a_call_marks_the_connection_open()
    {
        await using var node = PresenceNode.StartInMemory();
        await node.Tracker.Ready.InTime();
        using var connections = new FakeConnections(node.Tracker);
        var client = new FakePresenceClient();
        var presences = connections.Open(client);
        presences.Session.SetConnected(false);
        Assert.False(connections.Sessions.IsOpen(client.ConnectionId));

        // Reconnect after the call has seen that the socket is lost, but before it records that.
        client.OnCallerRead = () => presences.Session.SetConnected(true);
        await AskAsync();
        Assert.Null(client.OnCallerRead);

        await AskAsync();
        Assert.True(connections.Sessions.IsOpen(client.ConnectionId));

        Task AskAsync() => presences.Keys.LookUpAsync(["ann"], _ => true).InTime();
    }

    [Fact]
    public async Task A_reconnect_during_a_call_marks_the_connection_open_immediately()
    {
        await using var node = PresenceNode.StartInMemory();
        await node.Tracker.Ready.InTime();
        using var connections = new FakeConnections(node.Tracker);
        var (client, authorizer) = (new FakePresenceClient(), new HangingAuthorizer());
        var presences = connections.Open(client, authorizer);

        // The authorizer blocks a join of the topic "silent".
        var joining = presences.JoinAsync("silent", "ann", Meta.Empty);
        await authorizer.Asked.InTime();

        presences.Session.SetConnected(false);
        presences.Session.SetConnected(true);

        Assert.True(connections.Sessions.IsOpen(client.ConnectionId));
        authorizer.Answer.SetResult();
        await joining.InTime();
    }
}
