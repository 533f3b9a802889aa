using PresenceTracker.Transport;

namespace PresenceTracker.Tests.SignalR.Sockets;

public sealed class FrozenPeerTests() : HubTest(count: 2)
{
    [Fact]
    public async Task A_join_that_waits_for_a_frozen_peer_does_not_delay_other_calls()
    {
        var peer = (IInternalActorRef)await Other.Node.System.ActorSelection(ActorPaths.Root).ResolveOne(Expect.WaitTimeout);
        var wasUpdateFirst = false;

        // A pause of this process can outlast the join's wait, so an attempt can be inconclusive.
        for (var attempt = 0; attempt < 3 && !wasUpdateFirst; attempt++)
        {
            await Expect.UntilAsync(() => App.Tracker.Nodes.Count(node => node.State == NodeState.Up) == 2, "both nodes to be up");
            using var ann = await SocketClient.ConnectAsync(App.Url);
            await ann.JoinAsync(Room, """{"key":"ann"}""");
            peer.Suspend();

            await ann.SendAsync($$"""["2","join","new:{{attempt}}","phx_join",{"key":"ann"}]""");
            await ann.SendAsync($$$"""["1","update","{{{Room}}}","presence_update",{"meta":{}}]""");
            var replies = await ann.ReadRepliesAsync(2);

            peer.Resume(null);
            Assert.All(replies, reply => Assert.Contains("\"status\":\"ok\"", reply, StringComparison.Ordinal));
            wasUpdateFirst = replies[0].Contains("\"update\"", StringComparison.Ordinal);
        }

        Assert.True(wasUpdateFirst);
    }
}
