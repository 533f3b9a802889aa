namespace PresenceTracker.EndToEndTests.AkkaNet;

/// <summary>Tests <see cref="PresenceClient"/> against an Akka.Cluster of separate processes.</summary>
public sealed class ClusterClientTests(ITestOutputHelper output)
{
    private const string Topic = "room:1";

    [Fact]
    public async Task Killed_client_expires_with_its_lease_and_other_clients_survive_the_loss_of_their_node()
    {
        await using var cluster = await ProcessCluster.StartInAkkaClusterAsync(3, "presence.cluster.gateway = on");
        var contacts = cluster.Nodes.Select(node => node.Address).ToArray();
        await using var victim = NodeProcess.Launch(new NodeProcessOptions(0, []));
        await using var client = PresenceClient.Start(NodeCommands.ClientOptions(contacts, TimeSpan.FromSeconds(12)));
        await client.TrackOrUpdateAsync(Topic, "client", new { from = "outside" }).InTime();
        await using var subscription = await client.SubscribeAsync(Topic).InTime();
        var checker = new TopicDiffChecker(subscription.Snapshot);
        await victim.AskAsync(it => it.TrackFromOutside(contacts, Topic, "victim", TimeSpan.FromSeconds(2)));
        await UntilAsync(diff => diff.KeysJoined.Contains("victim"));

        await victim.KillAsync();
        var killed = Stopwatch.GetTimestamp();
        await UntilAsync(diff => diff.KeysLeft.Contains("victim"));
        Figures.Print(output, $"a killed client with a lease of 2 s is gone after {Stopwatch.GetElapsedTime(killed).TotalSeconds:0.0} s");

        // The node that the client is connected to holds its presences.
        var list = await cluster.Nodes[0].AskAsync(it => it.List(Topic));
        var holder = Assert.Single(list, listed => listed.Key == "client").Node;
        var contact = cluster.Nodes.Single(node => node.Address == holder);
        var others = cluster.Nodes.Where(node => node != contact).ToArray();
        await Task.WhenAll(others.Select(node => node.AskAsync(it => it.Subscribe(Topic))));
        await contact.KillAsync();
        killed = Stopwatch.GetTimestamp();
        await others[0].AskAsync(it => it.Track(Topic, "later", "{}"));
        await UntilAsync(diff => diff.KeysJoined.Contains("later"));
        Figures.Print(output, $"a subscription resumes {Stopwatch.GetElapsedTime(killed).TotalSeconds:0.0} s after its contact was killed");

        // The next renewal moves the presence to another node. Readers see either an update or a join followed by a leave, depending on
        // whether the old node is already marked down.
        foreach (var node in others)
        {
            await Eventually.HoldsAsync("the presence of the client on a living node", Expect.WaitTimeout, async () =>
            {
                var holders = (await node.AskAsync(it => it.List(Topic)))
                    .Where(listed => listed.Key == "client")
                    .Select(listed => listed.Node)
                    .ToArray();
                return holders.Length == 1 && holders[0] != contact.Address ? null : $"on {string.Join(", ", holders)}";
            });
            var listed = 1;
            foreach (var change in (await node.AskAsync(it => it.Events())).Where(change => change.Key == "client"))
            {
                listed += change.Kind switch
                {
                    "Joined" => 1,
                    "Left" => -1,
                    _ => 0,
                };
                Assert.NotEqual(0, listed);
            }
        }

        Figures.Print(
            output,
            $"its presence has moved after {Stopwatch.GetElapsedTime(killed).TotalSeconds:0.0} s, and was listed all the time"
        );
        Assert.Equal(["client", "later"], (await client.ListAsync(Topic).InTime()).Keys);
        Assert.Equal(new TopicCount(2, 2), await client.CountAsync(Topic).InTime());
        Assert.Empty(checker.Errors);

        async Task UntilAsync(Func<TopicDiff, bool> condition)
        {
            using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
            await foreach (var diff in subscription.Diffs(timeout.Token))
            {
                checker.Apply(diff);
                if (condition(diff))
                {
                    return;
                }
            }
        }
    }

    /// <summary>Survivors keep a failed node's client presences for the lease duration, so that the client can renew them.</summary>
    [Fact]
    public async Task Untrack_after_the_contact_node_is_killed_does_not_wait_for_the_lease_to_expire()
    {
        await using var cluster = await ProcessCluster.StartInAkkaClusterAsync(2, "presence.cluster.gateway = on");
        var contacts = cluster.Nodes.Select(node => node.Address).ToArray();
        await using var client = PresenceClient.Start(NodeCommands.ClientOptions(contacts, TimeSpan.FromMinutes(2)));
        await client.TrackOrUpdateAsync(Topic, "leaver", new { }).InTime();
        await client.TrackOrUpdateAsync(Topic, "stayer", new { }).InTime();
        await cluster.WaitForEqualListsAsync([Topic], Expect.WaitTimeout);
        var holder = (await cluster.Nodes[0].AskAsync(it => it.List(Topic)))[0].Node;
        var other = cluster.Nodes.Single(node => node.Address != holder);

        await cluster.Nodes.Single(node => node.Address == holder).KillAsync();
        var killed = Stopwatch.GetTimestamp();
        await client.UntrackAsync(Topic, "leaver").InTime();
        await Eventually.HoldsAsync("the untracked presence has left", TimeSpan.FromSeconds(30), async () =>
        {
            var keys = (await other.AskAsync(it => it.List(Topic))).Select(listed => listed.Key).ToArray();
            return keys is ["stayer"] ? null : string.Join(", ", keys);
        });
        Figures.Print(
            output,
            $"an untracked presence is gone {Stopwatch.GetElapsedTime(killed).TotalSeconds:0.0} s after its contact was killed"
        );
    }
}
