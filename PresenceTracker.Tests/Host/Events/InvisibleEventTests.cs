using PresenceTracker.Handlers;
using PresenceTracker.Tests.Cluster.Network;
using PresenceTracker.Tests.Library.Handlers;

namespace PresenceTracker.Tests.Host.Events;

/// <summary>What a backend learns about invisible users, also when their node fails.</summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class InvisibleEventTests : WebServerTest
{
    // The local preset detects failures sooner.
    private const string Settings = "presence { membership.preset = local, leave-grace = 0 s }\n";

    private static readonly Owner Connection = Owner.Connection("c1");

    [Fact]
    public async Task A_webhook_reports_a_leave_and_then_nothing_until_the_user_is_visible_again()
    {
        await using var backend = await WebhookBackend.StartAsync();
        await using var node = await HostNode.StartAsync(backend.Arguments);
        await node.PutAsync(Room, "ann");
        await Expect.UntilAsync(() => backend.Online.Count == 1, "the join");

        await node.PutAsync(Room, "ann", """{"secret":1}""", "?lease=1h&invisible=true");
        await Expect.UntilAsync(() => backend.Online.Count == 0, "the leave");
        await node.PutAsync(Room, "ann", """{"secret":2}""", "?lease=1h&invisible=true");
        var visibleRef = await node.PutAsync(Room, "ann", "{}", "?lease=1h&invisible=false");
        await Expect.UntilAsync(() => backend.Events.Any(change => (string?)change["ref"] == visibleRef), "the second join");

        var events = backend.Events.DistinctBy(change => (string?)change["id"]).ToList();
        Assert.Equal(["joined", "left", "joined"], events.Select(change => (string)change["event"]!));
        Assert.Equal("untracked", (string?)events[1]["reason"]);
        Assert.All(events, change => Assert.Equal("{}", change["meta"]!.ToJsonString()));
    }

    [Fact]
    public async Task The_loss_of_a_node_reveals_its_invisible_users_neither_to_handlers_nor_in_last_seen()
    {
        var network = DisposeAfterTest(new ProxyNetwork());
        var (localPort, remotePort) = (FreePorts.Take(), FreePorts.Take());
        var app = DisposeAfterTest(await HubApp.StartAsync(Settings + network.Serve(localPort), add: AddHandlers));
        var (local, remote) = (app.Tracker, DisposeAfterTest(await HubApp.StartAsync(Settings + network.Serve(remotePort), app)).Tracker);
        await remote.TrackAsync(Room, "vanishing", Connection);
        await ReadUntilAsync("vanishing", PresenceEventKind.Joined);
        await remote.SetInvisibleAsync(Room, "vanishing", Connection, true);
        await remote.TrackInvisibleAsync(Room, "invisible", Connection);
        await ReadUntilAsync("vanishing", PresenceEventKind.Left);
        await Expect.UntilAsync(() => local.ListInvisible(Room).KeyCount == 2, "the invisible presences");
        var vanishedBefore = DateTimeOffset.UtcNow;
        await remote.TrackAsync(Room, "visible", Connection);
        await ReadUntilAsync("visible", PresenceEventKind.Joined);

        // For the local node, this is a crash: the other node vanishes without leaving the cluster.
        network.Partition(remotePort, [localPort], PartitionKind.Reset);
        await ReadUntilAsync("visible", PresenceEventKind.Left);
        await Expect.UntilAsync(() => local.InvisibleTopics().Count == 0, "the invisible presences to end");
        await local.TrackAsync(Room, "last", Connection);
        await ReadUntilAsync("last", PresenceEventKind.Joined);

        Assert.Null(local.LastSeen("invisible"));
        Assert.InRange(Assert.NotNull(local.LastSeen("vanishing")), DateTimeOffset.MinValue, vanishedBefore);

        static void AddHandlers(IServiceCollection services) =>
            services.AddPresenceHandler<EveryNodeHandler>().AddPresenceHandler<OneNodeHandler>();

        async Task ReadUntilAsync(string key, PresenceEventKind kind)
        {
            var handlers = app.Services.GetServices<IPresenceHandler>().OfType<RecordingHandler>().ToList();
            Assert.Equal(2, handlers.Count);
            foreach (var handler in handlers)
            {
                PresenceEvent change;
                do
                {
                    change = await handler.Changes.ReadAsync().AsTask().InTime();
                    Assert.False(change.Presence.IsInvisible);
                    Assert.NotEqual("invisible", change.Presence.Key);
                } while ((change.Presence.Key, change.Kind) != (key, kind));
            }
        }
    }
}
