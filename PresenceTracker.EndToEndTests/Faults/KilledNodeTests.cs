namespace PresenceTracker.EndToEndTests.Faults;

/// <summary>The state of the cluster after a node's process is killed.</summary>
public sealed class KilledNodeTests
{
    private const string Room = "room:1";

    // The local preset detects the failure sooner.
    private const string Settings = "presence { membership.preset = local, leave-grace = 0 s }";

    [Fact]
    public async Task A_killed_nodes_bans_remain_and_its_presences_stop_counting_toward_limits()
    {
        await using var app = await HubApp.StartAsync(
            Settings,
            configure: options => options.KeysPerTopicMax = 1,
            map: UsersHub.Map,
            add: services => UsersHub.AddTo(services, options => options.Topic = Room)
        );
        await using var node = NodeProcess.Launch(new NodeProcessOptions(FreePorts.Take(), [app.Tracker.Self.Address], Settings));
        await node.StartNodeAsync();
        await node.AskAsync(it => it.AwaitReady());
        await node.AskAsync(it => it.Ban("ann", "spam"));
        await node.AskAsync(it => it.Track(Room, "bob", "{}"));
        await Expect.UntilAsync(() => app.Tracker.IsOnline("bob"), "bob to be listed");
        await using var visitor = await UsersClient.ConnectAsync(app, user: null);
        await visitor.ReceivesAsync("list bob");
        await using var client = await SignalRClient.ConnectAsync(app);
        await client.AssertRejectedAsync("at most 1 (option: KeysPerTopicMax)", "Join", Room, "carl", null);

        await node.KillAsync();

        await Expect.UntilAsync(() => !app.Tracker.IsOnline("bob"), "bob to be gone");
        await client.JoinAsync(Room, "carl");
        await visitor.ReceivesAsync("offline bob", "online carl");
        await client.AssertRejectedAsync("spam", "Join", "room:2", "ann", null);
    }
}
