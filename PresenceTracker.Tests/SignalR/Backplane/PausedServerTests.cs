using PresenceTracker.Tests.Library.Diagnostics;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.SignalR.Backplane;

public sealed class PausedServerTests : WebServerTest
{
    /// <summary>
    /// Messages to a paused server are dropped when its queue is full. The caller of a dropped invocation must not wait forever.
    /// </summary>
    [Fact]
    public async Task A_dropped_client_invocation_fails_while_a_delivered_one_still_completes()
    {
        var first = DisposeAfterTest(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = DisposeAfterTest(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        var bob = DisposeAfterTest(await EchoClient.ConnectAsync(second));
        var (asked, answer) = (new TaskCompletionSource(), new TaskCompletionSource<string>());
        bob.Connection.On("Name", () =>
        {
            asked.TrySetResult();
            return answer.Task;
        });
        var client = first.Context.Clients.Client(bob.Id);
        var delivered = client.InvokeAsync<string>("Name", CancellationToken.None);
        await asked.Task.InTime();

        var supervisor = (IInternalActorRef)await second.Node.System.ActorSelection(ActorPaths.Root).ResolveOne(Expect.WaitTimeout);
        supervisor.Suspend();
        await Expect.UntilAsync(
            () => first.Tracker.Nodes.Any(node => node.State == NodeState.Suspect),
            "the second server to be suspected"
        );
        await using var flood = await first.Tracker.OpenChannelAsync("flood");
        for (var i = 0; i < 8; i++)
            await flood.SendAsync(new byte[1_000_000], second.Tracker.Self);

        // The result is irrelevant: the reply shows that the delivery actor has handled the sends above.
        await flood.FindAsync("whoever");
        using var probe = new MeterProbe(first.Tracker.Self.Address);
        var dropped = client.InvokeAsync<string>("Name", CancellationToken.None);
        await Expect.UntilAsync(() => probe.Read("presence.delivery.dropped") > 0, "the invocation to be dropped");
        supervisor.Resume(null);

        await Assert.ThrowsAsync<IOException>(() => dropped.InTime());
        answer.SetResult("bob");
        Assert.Equal("bob", await delivered.InTime());
    }
}
