using System.Net.Sockets;
using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>
/// Real datagrams in a group on loopback that no other test uses. Each poll sends a beacon, the datagram that announces a node's address.
/// </summary>
[Trait(Suite.Name, Suite.Slow)]
public sealed class MulticastDiscoveryTests : IDisposable
{
    private const string Loopback = "127.0.0.1";

    private readonly IPEndPoint _group = new(IPAddress.Parse("239.255.40.53"), FreePorts.Take());
    private readonly List<IDisposable> _disposables = [];

    public void Dispose() => _disposables.ForEach(disposable => disposable.Dispose());

    [Fact]
    public async Task Nodes_of_one_cluster_discover_each_other_but_not_themselves()
    {
        var (a, b) = (Join("mine", "a:1"), Join("mine", "b:1"));
        using var notifiedA = new SemaphoreSlim(0);
        a.Begin(() => notifiedA.Release());
        Assert.Null((await a.PollAsync(CancellationToken.None)).Addresses);

        // Node a ignores its own beacon, and raises one notification for the two beacons of b.
        await b.PollAsync(CancellationToken.None);
        await b.PollAsync(CancellationToken.None);

        Assert.True(await notifiedA.WaitAsync(Expect.WaitTimeout), "b was not discovered");
        Assert.Equal(["b:1"], (await a.PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());
        await Expect.UntilAsync(
            () => b.PollAsync(CancellationToken.None).Result.Addresses is { } found && found.SequenceEqual(["a:1"]),
            "b to discover a"
        );
        Assert.Equal(0, notifiedA.CurrentCount);
    }

    [Fact]
    public async Task Foreign_and_malformed_datagrams_are_counted_and_ignored()
    {
        var token = new SharedToken("a secret of the cluster");
        var a = Join("mine", "a:1", token);
        await a.PollAsync(CancellationToken.None);
        using var sender = CreateSender();
        byte[][] datagrams =
        [
            "nonsense"u8.ToArray(),
            new byte[60_000],
            [],
            Beacon.Write("other", "x:1", token),
            Beacon.Write("mine", "x:1", token: null),
            Beacon.Write("mine", "x:1", new SharedToken("another secret, as long")),
        ];
        foreach (var datagram in datagrams)
        {
            await sender.SendToAsync(datagram, SocketFlags.None, _group);
        }

        await sender.SendToAsync(Beacon.Write("mine", "b:1", token), SocketFlags.None, _group);
        var counts = new SortedDictionary<DiscoveryFaultKind, long>();
        await Expect.UntilAsync(
            () =>
            {
                var result = a.PollAsync(CancellationToken.None).Result;
                foreach (var fault in result.Faults)
                {
                    Assert.Null(fault.Detail);
                    counts[fault.Kind] = counts.GetValueOrDefault(fault.Kind) + fault.Count;
                }

                return result.Addresses is not null;
            },
            "b to be discovered after the invalid datagrams"
        );

        Assert.Equal(["b:1"], (await a.PollAsync(CancellationToken.None)).Addresses!.Value.AsEnumerable());
        Assert.Equal(
            [(DiscoveryFaultKind.Foreign, 1L), (DiscoveryFaultKind.Malformed, 3L), (DiscoveryFaultKind.WrongToken, 2L)],
            counts.Select(count => (count.Key, count.Value))
        );
    }

    [Fact]
    public async Task A_node_that_is_adding_a_token_finds_nodes_with_and_without_it_and_is_found_by_those_without()
    {
        var token = new SharedToken("a secret of the cluster");
        var (without, adding, with) = (Join("mine", "a:1"), Join("mine", "b:1", token, isAdding: true), Join("mine", "c:1", token));

        await Eventually.HoldsAsync("the nodes to find each other", Expect.WaitTimeout, async () =>
        {
            var found = $"{await FindAsync(without)}; {await FindAsync(adding)}; {await FindAsync(with)}";
            return found == "b:1; a:1 c:1; " ? null : found;
        });

        static async Task<string> FindAsync(MulticastDiscovery node) =>
            string.Join(' ', ((await node.PollAsync(CancellationToken.None)).Addresses ?? []).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_group_that_cannot_be_joined_reports_one_error_per_poll()
    {
        // An address reserved for documentation (RFC 5737), which no machine has.
        var discovery = new MulticastDiscovery(_group, "192.0.2.77", "mine", token: null, new("a:1", CountMax: 9, TimeProvider.System));
        _disposables.Add(discovery);

        for (var polls = 0; polls < 2; polls++)
        {
            var result = await discovery.PollAsync(CancellationToken.None);
            Assert.Null(result.Addresses);
            Assert.Equal((DiscoveryFaultKind.Unreachable, 1L), Assert.Single(result.Faults.Select(fault => (fault.Kind, fault.Count))));
        }
    }

    private MulticastDiscovery Join(string cluster, string self, SharedToken? token = null, bool isAdding = false)
    {
        var discovery = new MulticastDiscovery(_group, Loopback, cluster, token, new(self, CountMax: 9, TimeProvider.System))
        {
            AllowsNodesWithoutToken = isAdding,
        };
        _disposables.Add(discovery);
        return discovery;
    }

    private static Socket CreateSender()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        socket.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.MulticastInterface, IPAddress.Loopback.GetAddressBytes());
        return socket;
    }
}
