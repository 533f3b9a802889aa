using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>
/// A seed's aliases are its host name and the IP addresses that the name resolves to. <c>All</c> lists the addresses to contact, and
/// <c>Silent</c> the seeds that have never responded. <c>Resolved</c> and <c>SetLiveNodes</c> return whether the addresses to contact have
/// changed.
/// </summary>
public sealed class SeedAliasesTests
{
    private const string NamedSeed = "chat.example:4053";
    private const string IpSeed = "10.0.0.4:4053";
    private const string Self = "10.0.0.5:4053";

    private readonly SeedAliases _seeds = new([NamedSeed, IpSeed, Self], Self, countMax: 100);

    [Fact]
    public void A_host_name_is_also_contacted_at_its_resolved_addresses()
    {
        Assert.Equal([(NamedSeed, "chat.example")], _seeds.PendingLookups);

        Assert.True(_seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7"), IPAddress.IPv6Loopback]));

        Assert.Equal([IpSeed, NamedSeed, "10.0.0.7:4053", "[::1]:4053"], _seeds.All.AsEnumerable());
        Assert.False(_seeds.Resolved(NamedSeed, [IPAddress.IPv6Loopback, IPAddress.Parse("10.0.0.7")]));
    }

    [Fact]
    public void A_discovered_host_name_is_a_seed_until_discovery_drops_it()
    {
        Assert.Equal(["10.0.0.8:4053"], _seeds.SetDiscovered(["file.example:4053", "10.0.0.8:4053"]).AsEnumerable());
        Assert.True(_seeds.Resolved("file.example:4053", [IPAddress.Parse("10.0.0.7")]));
        Assert.Equal([IpSeed, NamedSeed, "file.example:4053", "10.0.0.7:4053"], _seeds.All.AsEnumerable());

        _seeds.SetDiscovered(["other.example:4053"]);

        Assert.False(_seeds.Resolved("file.example:4053", [IPAddress.Parse("10.0.0.9")]));
        Assert.Equal([IpSeed, NamedSeed, "other.example:4053"], _seeds.All.AsEnumerable());
    }

    /// <summary>The seed's machine may have started later than this one, or been replaced.</summary>
    [Fact]
    public void A_host_name_that_resolves_to_a_new_address_is_contacted_there()
    {
        _seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]);

        Assert.True(_seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.8")]));

        Assert.Equal([IpSeed, NamedSeed, "10.0.0.8:4053"], _seeds.All.AsEnumerable());
        Assert.Equal([(NamedSeed, "chat.example")], _seeds.PendingLookups);
    }

    [Fact]
    public void Other_aliases_are_dropped_once_a_node_is_live_at_one()
    {
        _seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]);

        Assert.True(SetLiveNodes("10.0.0.7:4053"));

        Assert.Equal([IpSeed, "10.0.0.7:4053"], _seeds.All.AsEnumerable());
        Assert.Equal([IpSeed], _seeds.Silent);
        Assert.Empty(_seeds.PendingLookups);
        Assert.False(_seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.8")]));
    }

    /// <summary>Otherwise a node that outlives its seed would never find the replacement, and the cluster would split.</summary>
    [Fact]
    public void A_seed_is_resolved_again_each_time_its_node_is_gone()
    {
        _seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]);
        SetLiveNodes("10.0.0.7:4053");

        foreach (var next in (string[])["10.0.0.8", "10.0.0.9"])
        {
            SetLiveNodes();
            Assert.Equal([(NamedSeed, "chat.example")], _seeds.PendingLookups);
            Assert.True(_seeds.Resolved(NamedSeed, [IPAddress.Parse(next)]));
            Assert.Equal([IpSeed, $"{next}:4053"], _seeds.All.AsEnumerable());
            SetLiveNodes($"{next}:4053");
            Assert.Empty(_seeds.PendingLookups);
        }
    }

    /// <summary>Two connections to one node keep replacing each other, which would delay recovery from a partition.</summary>
    [Fact]
    public void A_lost_seed_with_an_unchanged_address_is_contacted_only_at_that_address()
    {
        _seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]);
        SetLiveNodes("10.0.0.7:4053");
        SetLiveNodes();

        Assert.False(_seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]));
        Assert.False(_seeds.Resolved(NamedSeed, []));

        Assert.Equal([IpSeed, "10.0.0.7:4053"], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void A_seed_that_advertises_its_name_is_never_resolved_again()
    {
        SetLiveNodes(NamedSeed);
        SetLiveNodes();

        Assert.Empty(_seeds.PendingLookups);
        Assert.False(_seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]));
    }

    [Fact]
    public void All_addresses_of_a_name_are_contacted_again_when_the_live_one_is_gone()
    {
        IPAddress[] machines = [IPAddress.Parse("10.0.0.7"), IPAddress.Parse("10.0.0.8")];
        _seeds.Resolved(NamedSeed, machines);
        SetLiveNodes("10.0.0.7:4053");
        SetLiveNodes();

        Assert.True(_seeds.Resolved(NamedSeed, machines));

        Assert.Equal([IpSeed, "10.0.0.7:4053", "10.0.0.8:4053"], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void The_address_limit_keeps_one_alias_of_every_seed_before_any_others()
    {
        var named = Enumerable.Range(0, 10).Select(i => $"host-{i}.example:4053").ToImmutableArray();
        var seeds = new SeedAliases(named, "10.1.0.1:4053", countMax: 12);
        foreach (var seed in named)
        {
            seeds.Resolved(seed, Enumerable.Range(0, 8).Select(i => IPAddress.Parse($"10.0.{seed[5]}.{i}")));
        }

        Assert.Equal([.. named, "10.0.0.0:4053", "10.0.0.1:4053"], seeds.All.AsEnumerable());

        Assert.True(seeds.SetLiveNodes(new HashSet<string> { "10.0.0.1:4053" }));
        Assert.Equal(named[1..], seeds.Silent);
        Assert.Equal(["10.0.0.1:4053", .. named[1..], "10.0.1.0:4053", "10.0.1.1:4053"], seeds.All.AsEnumerable());
    }

    /// <summary>All nodes can share one seed list, which then contains each node's own name.</summary>
    [Theory]
    [InlineData("10.0.0.5")]
    [InlineData("::1", "10.0.0.5")]
    [InlineData("127.0.1.1")]
    public void A_name_that_resolves_only_to_this_node_is_not_contacted_until_it_moves(params string[] addresses)
    {
        Assert.True(_seeds.Resolved(NamedSeed, addresses.Select(IPAddress.Parse)));

        Assert.Equal([IpSeed], _seeds.All.AsEnumerable());
        Assert.Equal([IpSeed], _seeds.Silent);
        Assert.False(_seeds.Resolved(NamedSeed, addresses.Select(IPAddress.Parse)));

        // The name now belongs to another machine, which has no other seed.
        Assert.Equal([(NamedSeed, "chat.example")], _seeds.PendingLookups);
        Assert.True(_seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]));
        Assert.Contains("10.0.0.7:4053", _seeds.All);
    }

    [Fact]
    public void Localhost_seeds_on_other_ports_are_contacted()
    {
        var seeds = new SeedAliases(["localhost:1", "localhost:2"], "127.0.0.1:1", countMax: 10);
        foreach (var seed in (string[])["localhost:1", "localhost:2"])
        {
            seeds.Resolved(seed, [IPAddress.IPv6Loopback, IPAddress.Loopback]);
        }

        Assert.Equal(["localhost:2", "[::1]:2", "127.0.0.1:2"], seeds.All.AsEnumerable());
    }

    [Fact]
    public void A_name_shared_with_other_nodes_is_contacted_only_at_their_addresses()
    {
        _seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.5"), IPAddress.Parse("10.0.0.7"), IPAddress.IPv6Loopback]);

        Assert.Equal([IpSeed, "10.0.0.7:4053"], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void A_scoped_address_is_not_contacted()
    {
        Assert.False(_seeds.Resolved(NamedSeed, [IPAddress.Parse("fe80::1%2")]));

        Assert.Equal([IpSeed, NamedSeed], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void A_seed_that_never_responds_keeps_all_its_aliases()
    {
        _seeds.Resolved(NamedSeed, [IPAddress.Parse("10.0.0.7")]);

        Assert.False(SetLiveNodes("10.0.0.6:4053"));

        Assert.Equal(3, _seeds.All.Length);
        Assert.Equal([IpSeed, NamedSeed], _seeds.Silent);
    }

    private bool SetLiveNodes(params string[] live) => _seeds.SetLiveNodes(live.ToHashSet(StringComparer.Ordinal));
}
