using PresenceTracker.Actors;
using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Library.Actors;

public sealed class RemotePeersTests
{
    [Fact]
    public async Task A_resolved_address_is_cached_but_not_kept_forever()
    {
        await using var node = PresenceNode.Start(new PresenceTrackerOptions { NodePort = 0 });
        var peers = new RemotePeers((ExtendedActorSystem)node.System, new PeerPorts(TimeProvider.System), ReplicaMonitorActor.Name);
        WeakReference? found = null;

        // Use a separate thread, because Akka.Remote's cache lives as long as the thread.
        var thread = new Thread(() =>
        {
            var actor = peers.Find("a.example:1");
            Assert.Same(actor, peers.Find("a.example:1"));
            found = new WeakReference(actor);
        });
        thread.Start();
        thread.Join();

        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect();
        Assert.False(found!.IsAlive);
        GC.KeepAlive(peers);
    }
}
