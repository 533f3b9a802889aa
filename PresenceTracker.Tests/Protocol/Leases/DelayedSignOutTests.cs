using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Protocol.Leases;

/// <summary>Sign-outs that an unreachable node receives together when it returns.</summary>
public sealed class DelayedSignOutTests : WebServerTest
{
    private const int Users = 200;

    [Theory]
    [InlineData(74)]
    [InlineData(150)]
    [InlineData(256)]
    public async Task Sign_outs_that_need_several_messages_disconnect_no_other_device(int idLength)
    {
        var sender = DisposeAfterTest(await HubApp.StartInMemoryAsync(add: WebServer.UseDefaultForwardingTimeout));
        var receiver = DisposeAfterTest(await HubApp.StartInMemoryAsync(first: sender));
        await Expect.UntilAsync(() => sender.Tracker.Nodes.Count == 2, "the nodes to join");
        var (signOuts, kicked) = (new ConcurrentDictionary<string, int>(), new ConcurrentQueue<string>());
        receiver.Tracker.Events.SignedOut += (userId, _) => signOuts.AddOrUpdate(userId, 1, (_, count) => count + 1);
        receiver.Tracker.UserRemoved += (userId, _) => kicked.Enqueue(userId);
        var leases = (IInternalActorRef)
            await receiver.Node.System.ActorSelection($"{ActorPaths.Root}/leases").ResolveOne(Expect.WaitTimeout);

        leases.Suspend();
        var userIds = Enumerable.Range(0, Users).Select(n => $"{n}".PadLeft(idLength, 'u'));
        await Task.WhenAll(userIds.Select(userId => sender.Tracker.SignOutAsync(userId, new string('A', 24)))).InTime();
        leases.Resume(null);

        await Expect.UntilAsync(() => signOuts.Count == Users, "the sign-outs");
        await sender.Tracker.DisconnectAsync("last");
        await Expect.UntilAsync(() => kicked.Contains("last"), "a real kick");
        Assert.Equal(["last"], kicked);
    }
}
