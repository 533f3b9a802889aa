namespace PresenceTracker.Tests.SignalR;

/// <summary>A connection whose socket is lost has no place of its user's, and one whose socket is back has.</summary>
public sealed class ReturnedSocketTests
{
    [Fact]
    public async Task A_connection_counts_again_though_a_call_ends_just_as_the_next_socket_is_there()
    {
        await using var node = PresenceNode.StartInMemory();
        await node.Tracker.Ready.InTime();
        using var connections = new LoneConnections(node.Tracker);
        var client = new LoneClient();
        var presences = connections.Open(client);
        presences.SocketLost();
        Assert.False(connections.Sessions.IsOpen(client.ConnectionId));

        // The call has found that the socket is lost, and is about to say so.
        client.Asked = presences.SocketReturned;
        await AskAsync();
        Assert.Null(client.Asked);

        await AskAsync();
        Assert.True(connections.Sessions.IsOpen(client.ConnectionId));

        Task AskAsync() => presences.AskAsync(["ann"], _ => true).InTime();
    }

    [Fact]
    public async Task It_counts_at_once_while_a_call_is_under_way()
    {
        await using var node = PresenceNode.StartInMemory();
        await node.Tracker.Ready.InTime();
        using var connections = new LoneConnections(node.Tracker);
        var (client, authorizer) = (new LoneClient(), new SilentAuthorizer());
        var presences = connections.Open(client, authorizer);
        var joining = presences.JoinAsync("silent", "ann", Meta.Empty);
        await authorizer.Asked.InTime();

        presences.SocketLost();
        presences.SocketReturned();

        Assert.True(connections.Sessions.IsOpen(client.ConnectionId));
        authorizer.Answer.SetResult();
        await joining.InTime();
    }
}
