using PresenceTracker.Simulator;
using PresenceTracker.Simulator.Measurements;
using PresenceTracker.Tests.Simulator;

namespace PresenceTracker.Tests.Protocol.Overlay;

/// <summary>
/// Injects random faults into overlays (HyParView) of up to 40 nodes, and then lets them recover. Each node's lists of neighbors and of
/// replacements (its views) must stay bounded throughout. In the end, links must be symmetric and the overlay connected. In rare runs, a
/// group of nodes has full views and knows no other node. HyParView cannot detect such an island, so the test gives it a node to join
/// through, a contact. OVERLAY_RUNS sets the number of runs, and PRESENCE_SEED the first seed.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RandomOverlayTests(ITestOutputHelper output)
{
    private const string Islands = "islands";
    private const int NodesMax = 40;

    private static readonly string[] RequiredCoverage =
    [
        "Disconnect",
        "ForwardJoin",
        "Join",
        "KeepLink",
        "NeighborReply",
        "NeighborRequest",
        "Shuffle",
        "ShuffleReply",
    ];

    [Fact]
    public void Overlay_is_symmetric_and_connected_after_random_faults_stop()
    {
        if (SeededRuns.Play(output, "OVERLAY", nameof(RandomOverlayTests), RequiredCoverage, Run) is var (coverage, runs))
        {
            Assert.InRange(coverage.GetValueOrDefault(Islands), 0, (runs / 50) + 2);
        }
    }

    private static IEnumerable<string> Run(ulong seed)
    {
        var prng = new Prng(seed);
        var options = new OverlayOptions { ActiveMax = prng.Between(3, 5), PassiveMax = prng.Between(10, 40) };
        var mesh = new OverlayMesh(prng.NextUInt64(), options, broadcast: null)
        {
            Delay = prng.Between(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(200)),
            Jitter = 1,
        };
        var checker = new OverlayChecker(mesh, options);
        mesh.EffectProduced = checker.Check;
        mesh.Start();
        mesh.Start();
        for (var i = 0; i < 60; i++)
        {
            InjectFault(mesh, prng);
            mesh.Advance(prng.Between(TimeSpan.Zero, TimeSpan.FromSeconds(prng.Chance(0.1) ? 30 : 1)));
            checker.CheckViews();
        }

        mesh.Loss = 0;
        mesh.DeadNodesRefuseConnections = true;

        // One period to detect the dead neighbors, and several more for isolated nodes to find new ones.
        mesh.Advance(options.ShufflePeriod * 6);
        checker.CheckViews();
        HashSet<NodeId> reconnected = [];
        while (checker.FindDisconnected() is { } isolated)
        {
            // There may be several islands. One contact must be enough to connect each.
            Assert.True(reconnected.Add(isolated.Id), $"{isolated.Id} is still disconnected after it was given a contact.");
            isolated.Handle(new OverlayInput.JoinVia(mesh.Living.First().Id));
            mesh.Advance(options.ShufflePeriod * 2);
        }

        if (reconnected.Count > 0)
            checker.Seen.Add(Islands, 1);

        checker.CheckStable();
        return checker.Seen.Keys;
    }

    private static void InjectFault(OverlayMesh mesh, Prng prng)
    {
        var living = mesh.Living.ToList();
        var node = prng.Pick(living);
        switch (prng.Next(9))
        {
            case < 3 when mesh.Nodes.Count < NodesMax:
                for (var started = prng.Between(1, prng.Chance(0.2) ? 10 : 1); started > 0 && mesh.Nodes.Count < NodesMax; started--)
                {
                    mesh.Start();
                }

                break;
            case 3 when living.Count > 2:
                node.IsAlive = false;
                break;
            case 4:
                mesh.Restart(node.Slot);
                break;
            case 5 when living.Count > 2:
                node.Handle(new OverlayInput.Left());
                mesh.Events.After(prng.Between(TimeSpan.Zero, TimeSpan.FromSeconds(20)), () => KillOrRejoin(mesh, node));
                break;
            case 6 when node.Overlay.ActiveView.Count > 0:
                // The connection breaks, and only this end notices.
                node.Handle(new OverlayInput.PeerLost(prng.Pick(node.Overlay.ActiveView)));
                break;
            case 7:
                mesh.Loss = prng.Chance(0.5) ? 0 : 0.3;
                mesh.DeadNodesRefuseConnections = prng.Chance(0.7);
                break;
            case 8 when living.Count > 1:
                // An extra join, as when the membership tries to merge two overlays.
                mesh.GiveContact(node);
                break;
        }
    }

    private static void KillOrRejoin(OverlayMesh mesh, OverlayMeshNode node)
    {
        if (mesh.Living.Count() > 2)
        {
            node.IsAlive = false;
        }
        else
        {
            node.Handle(new OverlayInput.Started());
        }
    }
}
