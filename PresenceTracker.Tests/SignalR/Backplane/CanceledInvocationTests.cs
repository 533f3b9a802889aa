namespace PresenceTracker.Tests.SignalR.Backplane;

public sealed class CanceledInvocationTests : WebServerTest
{
    [Fact]
    public async Task Canceling_an_invocation_on_another_server_leaves_no_entry_on_either()
    {
        var first = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = DisposeAfterTest(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        using var bob = await StalledClient.JoinAsync(second, Room, DisposeAfterTest(await EchoClient.ConnectAsync(second)));
        using var cancellation = new CancellationTokenSource();

        // Without a synchronization context, as in a hub, so that the cancellation runs the continuations inline.
        var invoking = Task.Run(() => first.Context.Clients.Client(bob.Id).InvokeAsync<string>("Name", cancellation.Token));
        var id = await bob.ReadInvocationIdAsync();
        Assert.True(second.Connections.TryGetReturnType(id, out _));

        await cancellation.CancelAsync();

        await Assert.ThrowsAsync<HubException>(() => invoking.InTime());
        Assert.False(first.Connections.TryGetReturnType(id, out _));
        await Expect.UntilAsync(() => !second.Connections.TryGetReturnType(id, out _), "the client's server to forget the invocation");
    }
}
