using PresenceTracker.Simulator;
using PresenceTracker.Tests.Simulator;

namespace PresenceTracker.Tests.Protocol.Broadcast;

/// <summary>
/// Tests broadcasts on random graphs whose links are added and removed. BROADCAST_RUNS sets the number of runs, and PRESENCE_SEED the
/// first seed.
/// </summary>
[Trait(Suite.Name, Suite.Sampled)]
public sealed class RandomBroadcastTests(ITestOutputHelper output)
{
    // In the worst case, each node on the longest path asks every neighbor that announced the payload, one after another.
    private static readonly TimeSpan RepairedWithin = TimeSpan.FromSeconds(20);

    private static readonly string[] RequiredCoverage = ["Gossip", "Graft", "IHave", "Prune"];

    [Fact]
    public void Each_broadcast_is_delivered_once_to_every_node_that_stays_connected_to_its_origin()
    {
        SeededRuns.Play(output, "BROADCAST", nameof(RandomBroadcastTests), RequiredCoverage, Run);
    }

    private static IEnumerable<string> Run(ulong seed)
    {
        var prng = new Prng(seed);
        var nodes = prng.Between(3, 25);
        var network = new BroadcastNetwork(prng, nodes);
        for (var node = 1; node < nodes; node++)
        {
            network.Link(node, prng.Next(node));
        }

        for (var extra = prng.Between(nodes, 2 * nodes); extra > 0; extra--)
        {
            network.Link(prng.Next(nodes), prng.Next(nodes));
        }

        for (var i = 0; i < 80; i++)
        {
            switch (prng.Next(8))
            {
                case < 5:
                    network.Publish(prng.Next(nodes));
                    break;
                case 5 when network.Links.Count > 0:
                    network.Unlink(prng.Pick(network.Links));
                    break;
                default:
                    network.Link(prng.Next(nodes), prng.Next(nodes));
                    break;
            }

            network.Events.Advance(prng.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(prng.Chance(0.3) ? 400 : 20)));
        }

        network.Events.Advance(RepairedWithin);
        network.Check();
        return network.Sent.Keys;
    }
}
