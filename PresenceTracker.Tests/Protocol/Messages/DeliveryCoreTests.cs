namespace PresenceTracker.Tests.Protocol.Messages;

/// <summary>
/// Tests the delivery of application messages between nodes. A join here adds a member to a message group, not a presence to a topic.
/// </summary>
public sealed class DeliveryCoreTests
{
    // With heavy loss, several requests for an acknowledgement can go unanswered by chance. That must not count as a broken link here.
    private static readonly DeliveryOptions LongTimeouts = new() { JoinWaitMax = TimeSpan.FromHours(1), BrokenLinkAsks = int.MaxValue };

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public void Messages_arrive_once_and_in_order_despite_loss_and_duplication()
    {
        ForSeeds(60, seed =>
        {
            var random = new Random(seed);
            var world = new DeliveryWorld(count: 4, seed, LongTimeouts)
            {
                Loss = random.NextDouble() * 0.3,
                Duplication = random.NextDouble() * 0.2,
            };
            world.ConnectAll();
            var sent = new int[4];
            for (var i = 0; i < 150; i++)
            {
                var from = random.Next(4);
                world.Send(from, random.Next(5) == 0 ? random.Next(200_000) : random.Next(200));
                sent[from]++;
                if (random.Next(3) == 0)
                    world.Run(TimeSpan.FromMilliseconds(random.Next(20)));
            }

            world.Run();

            Assert.All(world.Pairs(), pair => Assert.Equal(sent[pair.Node], world.Arrived[pair.Node, pair.Peer]));
            Assert.Equal(0, world.Dropped);
            Assert.Empty(world.Waiting);
        });
    }

    [Fact]
    public void A_group_member_receives_every_message_sent_after_its_join_completes()
    {
        var all = 0;
        ForSeeds(60, seed =>
        {
            const int Nodes = 4;
            var random = new Random(seed);
            var world = new DeliveryWorld(Nodes, seed, LongTimeouts)
            {
                Loss = random.NextDouble() * 0.3,
                Duplication = random.NextDouble() * 0.2,
            };
            world.ConnectAll();
            var joins = new Dictionary<(int Node, ulong Group), ulong>();
            var expected = new HashSet<(int, int, int)>();
            for (var i = 0; i < 300; i++)
            {
                var (node, group) = (random.Next(Nodes), (ulong)random.Next(5));
                if (random.Next(4) > 0)
                {
                    var number = world.Send(node, random.Next(300), group: group);
                    expected.UnionWith(
                        joins
                            .Where(join => join.Key.Group == group && join.Key.Node != node && !world.Waiting.Contains(join.Value))
                            .Select(join => (node, number, join.Key.Node))
                    );
                }
                else if (joins.Remove((node, group)))
                {
                    world.Leave(node, group);
                }
                else
                {
                    joins.Add((node, group), world.Join(node, group));
                }

                world.Run(TimeSpan.FromMilliseconds(random.Next(5)));
            }

            world.Run();
            all += expected.Count;
            Assert.Empty(expected.Except(world.Received));
            Assert.Empty(world.Waiting);
        });

        Assert.True(all > 1_000, $"{all} messages to members");
    }

    /// <summary>This includes a node that has only just connected. A lookup does not wait long for a silent peer.</summary>
    [Fact]
    public void Group_members_are_found_as_soon_as_their_join_completes()
    {
        ForSeeds(30, seed =>
        {
            var world = new DeliveryWorld(count: 4, seed, LongTimeouts) { Loss = 0.2, Duplication = 0.1 };
            foreach (var (node, peer) in world.Pairs().Where(pair => pair is { Node: < 3, Peer: < 3 }))
            {
                world.AddPeer(node, peer);
            }

            world.Join(node: 0, group: 7);
            world.Run();
            var known = world.Find(node: 1, group: 7);
            Assert.Equal([world.Nodes[0]], world.Found[known]);

            foreach (var peer in (int[])[0, 1, 2])
            {
                world.AddPeer(3, peer);
            }

            var late = world.Find(node: 3, group: 7);
            Assert.DoesNotContain(late, world.Found);
            foreach (var peer in (int[])[0, 1, 2])
            {
                world.AddPeer(peer, 3);
            }

            world.Run();
            Assert.Equal([world.Nodes[0]], world.Found[late]);
        });

        var oneSided = new DeliveryWorld(count: 2, seed: 1);
        oneSided.AddPeer(0, 1);
        var silent = oneSided.Find(0, group: 7);
        oneSided.Run(TimeSpan.FromSeconds(1.5));
        Assert.Empty(oneSided.Found[silent]);
    }

    [Fact]
    public void A_silent_peer_blocks_joins_and_sends_only_briefly()
    {
        var world = new DeliveryWorld(count: 3, seed: 1, new DeliveryOptions { QueueBytesMax = 100_000 });
        world.ConnectAll();
        world.Partition(0, 1);
        world.Join(node: 0, group: 7);
        world.Run(TimeSpan.FromSeconds(0.9));
        Assert.Single(world.Waiting);
        world.Run(TimeSpan.FromSeconds(0.5));
        Assert.Empty(world.Waiting);

        for (var i = 0; i < 100; i++)
        {
            world.Send(from: 0, bytes: 10_000);
        }

        world.Run(TimeSpan.FromSeconds(1));
        Assert.NotEmpty(world.Waiting);
        world.Run(TimeSpan.FromSeconds(4));
        Assert.Empty(world.Waiting);
        Assert.Equal(100, world.Arrived[0, 2]);

        world.Heal();
        world.Send(from: 0, bytes: 10);
        world.Run();
        Assert.Equal(101 - world.Dropped, world.Arrived[0, 1]);
    }

    [Fact]
    public void Group_messages_are_sent_only_to_nodes_with_members()
    {
        var world = new DeliveryWorld(count: 50, seed: 1);
        world.ConnectAll();
        foreach (var member in (int[])[3, 20, 41])
        {
            world.Join(member, group: 7);
        }

        world.Run();
        Assert.Empty(world.Waiting);
        var before = world.Frames;
        for (var sender = 0; sender < 50; sender++)
        {
            world.Send(sender, bytes: 100, group: 7);
            world.Run();
        }

        Assert.Equal((3 * 47) + (3 * 2), world.Frames - before);
        world.Send(from: 0, bytes: 100);
        Assert.Equal((3 * 47) + (3 * 2) + 49, world.Frames - before);
    }

    [Fact]
    [Trait(Suite.Name, Suite.Slow)]
    public void Messages_for_a_lost_peer_are_dropped_and_never_arrive_twice_or_late()
    {
        var (dropped, interrupted) = (0, 0);
        ForSeeds(60, seed =>
        {
            var random = new Random(seed);
            var world = new DeliveryWorld(count: 3, seed) { Loss = 0.05, Duplication = 0.05 };
            world.ConnectAll();
            for (var round = 0; round < 12; round++)
            {
                var (one, other) = (random.Next(2), 2);
                var isGone = random.Next(3) == 0;
                world.Partition(one, other);
                for (var i = 0; i < 10; i++)
                {
                    world.Send(random.Next(3), random.Next(150_000));
                    world.Run(TimeSpan.FromMilliseconds(random.Next(300)));
                }

                MembershipEffect lost =
                    random.Next(2) == 0
                        ? new MembershipEffect.NodeDown(world.Nodes[other])
                        : new MembershipEffect.NodeRemoved(world.Nodes[other], LeaveReason.NodeDown);
                world.Tell(one, isGone ? lost : new MembershipEffect.NodeSuspected(world.Nodes[other]));
                world.Send(one, bytes: 100);
                world.Heal();
                world.Run(TimeSpan.FromMilliseconds(random.Next(3_000)));
                if (isGone)
                    world.AddPeer(one, other);
                else
                    world.Tell(one, new MembershipEffect.NodeTrusted(world.Nodes[other]));
                world.Run(TimeSpan.FromMilliseconds(random.Next(3_000)));
            }

            world.Run();
            dropped += world.Dropped;
            Assert.Empty(world.Waiting);
            foreach (var (node, peer) in world.Pairs())
            {
                var before = world.Arrived[node, peer];
                world.Send(node, bytes: 10, to: peer);
                world.Run();
                Assert.Equal(before + 1, world.Arrived[node, peer]);
            }

            // Group lookups work again, even on a node that had removed its peer.
            for (var node = 0; node < 3; node++)
                world.Join(node, group: 7);
            world.Run();
            var lookups = Enumerable.Range(0, 3).Select(node => world.Find(node, group: 7)).ToList();
            world.Run();
            Assert.All(lookups, lookup => Assert.Equal(2, world.Found[lookup].Length));
            interrupted += world.Interrupted;
        });

        Assert.True(dropped > 0 && interrupted > 0);
    }

    [Fact]
    public void A_false_suspicion_loses_no_messages()
    {
        var world = new DeliveryWorld(count: 2, seed: 1);
        world.ConnectAll();
        world.Partition(0, 1);
        for (var i = 0; i < 100; i++)
        {
            if (i == 50)
                world.Tell(node: 0, new MembershipEffect.NodeSuspected(world.Nodes[1]));

            world.Send(from: 0, bytes: 10_000);
            world.Run(TimeSpan.FromMilliseconds(20));
        }

        world.Heal();
        world.Tell(node: 0, new MembershipEffect.NodeTrusted(world.Nodes[1]));
        world.Run();

        Assert.Equal((100, 0), (world.Arrived[0, 1], world.Dropped));
    }

    [Fact]
    public void Senders_wait_on_a_full_queue_until_the_peer_is_suspected()
    {
        var options = new DeliveryOptions { QueueBytesMax = 100_000, WaitingBytesMax = 1_000_000 };
        var world = new DeliveryWorld(count: 3, seed: 1, options);
        world.ConnectAll();
        world.Partition(0, 1);
        for (var i = 0; i < 100; i++)
        {
            world.Send(from: 0, bytes: 10_000);
            world.Run(TimeSpan.FromMilliseconds(10));
        }

        // The window and the queue for node 1 are full, so about 64 senders wait. Node 2 still receives everything.
        Assert.InRange(world.Waiting.Count, 60, 68);
        Assert.Equal(100, world.Arrived[0, 2]);

        world.Tell(node: 0, new MembershipEffect.NodeSuspected(world.Nodes[1]));

        // The messages that fit in the queue are kept, in case the suspicion is false.
        Assert.Empty(world.Waiting);
        Assert.InRange(world.Dropped, 55, 68);
        Assert.InRange(world.QueuedBytes(0), 90_000, 111_000);

        world.Tell(node: 0, new MembershipEffect.NodeDown(world.Nodes[1]));

        Assert.Equal(100, world.Dropped);
        Assert.Equal(0, world.QueuedBytes(0));
    }

    /// <summary>If other nodes can reach the peer, membership does not suspect it, although its link with this node is broken.</summary>
    [Fact]
    public void Joins_do_not_wait_for_a_peer_with_a_broken_link_and_delivery_resumes_when_it_heals()
    {
        var world = new DeliveryWorld(count: 3, seed: 1);
        world.ConnectAll();
        world.Partition(0, 1);
        var joined = world.Join(node: 0, group: 7);
        world.Run(TimeSpan.FromSeconds(0.5));
        Assert.Contains(joined, world.Waiting);

        world.Run(TimeSpan.FromSeconds(5));
        Assert.Empty(world.Waiting);

        world.Tell(node: 0, new MembershipEffect.NodeTrusted(world.Nodes[1]));
        world.Join(node: 0, group: 8);
        world.Run(TimeSpan.FromSeconds(1));
        Assert.Empty(world.Waiting);

        world.Heal();
        world.Run(TimeSpan.FromSeconds(2));
        world.Send(from: 0, bytes: 100);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.Equal((1, 0), (world.Arrived[0, 1], world.Dropped));
    }

    [Fact]
    public void A_stalled_reader_stops_blocking_senders_before_any_message_is_dropped()
    {
        var world = new DeliveryWorld(count: 2, seed: 1, new DeliveryOptions { BacklogBytesMax = 500_000 }) { AreReadersStalled = true };
        world.ConnectAll();
        for (var i = 0; i < 300; i++)
        {
            world.Send(from: 0, bytes: 10_000);
        }

        world.Run();

        Assert.Equal((300, 0), (world.Arrived[0, 1], world.Dropped));
        Assert.InRange(world.BacklogReleasedAfter!.Value, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3));
    }

    [Fact]
    public void A_message_over_the_waiting_limit_is_rejected_for_all_recipients()
    {
        var options = new DeliveryOptions
        {
            WindowBytesMax = 10_000,
            QueueBytesMax = 20_000,
            WaitingBytesMax = 50_000,
        };
        var world = new DeliveryWorld(count: 3, seed: 1, options);
        world.ConnectAll();
        world.Partition(0, 1);
        for (var i = 0; i < 20; i++)
        {
            world.Send(from: 0, bytes: 10_000);
        }

        world.Run(TimeSpan.FromSeconds(1));

        Assert.InRange(world.Arrived[0, 2], 5, 8);
        Assert.InRange(world.QueuedBytes(0), 40_000, 70_000);
    }

    private static void ForSeeds(int count, Action<int> run)
    {
        for (var seed = 0; seed < count; seed++)
        {
            try
            {
                run(seed);
            }
            catch (Exception fault)
            {
                throw new InvalidOperationException($"with seed {seed}: {fault.Message}", fault);
            }
        }
    }
}
