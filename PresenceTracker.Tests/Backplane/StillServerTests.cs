using PresenceTracker.Tests.Diagnostics;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Backplane;

public sealed class StillServerTests : EdgeTest
{
    /// <summary>
    /// While a server stands still, others drop what they have no room for. Whoever waited for an answer to that waited for ever.
    /// </summary>
    [Fact]
    public async Task Who_asks_a_client_is_told_if_its_server_missed_the_question_and_waits_on_if_it_did_not()
    {
        var first = Ending(await HubServer.StartAsync(null, signalR => signalR.AddPresenceBackplane()));
        var second = Ending(await HubServer.StartAsync(first, signalR => signalR.AddPresenceBackplane()));
        var bob = Ending(await EchoClient.ConnectAsync(second));
        var (asked, answer) = (new TaskCompletionSource(), new TaskCompletionSource<string>());
        bob.Connection.On("Name", () =>
        {
            asked.TrySetResult();
            return answer.Task;
        });
        var client = first.Context.Clients.Client(bob.Id);
        var before = client.InvokeAsync<string>("Name", CancellationToken.None);
        await asked.Task.InTime();

        var supervisor = (IInternalActorRef)await second.Node.System.ActorSelection(ActorPaths.Root).ResolveOne(Expect.WaitTimeout);
        supervisor.Suspend();
        await Expect.UntilAsync(() => first.Tracker.Nodes.Any(node => node.State == NodeState.Suspect), "the second server to be doubted");
        await using var flood = await first.Tracker.OpenChannelAsync("flood");
        for (var i = 0; i < 8; i++)
            await flood.SendAsync(new byte[1_000_000], second.Tracker.Self);
        await flood.FindAsync("whoever");
        using var probe = new MeterProbe(first.Tracker.Self.Address);
        var meanwhile = client.InvokeAsync<string>("Name", CancellationToken.None);
        await Expect.UntilAsync(() => probe.Read("presence.delivery.dropped") > 0, "the question to be dropped");
        supervisor.Resume(null);

        await Assert.ThrowsAsync<IOException>(() => meanwhile.InTime());
        answer.SetResult("bob");
        Assert.Equal("bob", await before.InTime());
    }
}
