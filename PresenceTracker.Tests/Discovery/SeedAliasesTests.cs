using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Discovery;

public sealed class SeedAliasesTests
{
    private const string Named = "chat.example:4053";
    private const string Numbered = "10.0.0.4:4053";
    private const string Self = "10.0.0.5:4053";

    private readonly SeedAliases _seeds = new([Named, Numbered, Self], Self, countMax: 100);

    [Fact]
    public void A_host_name_is_greeted_under_the_addresses_that_it_resolves_to_as_well()
    {
        Assert.Equal([(Named, "chat.example")], _seeds.PendingLookups);

        Assert.True(_seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7"), IPAddress.IPv6Loopback]));

        Assert.Equal([Numbered, Named, "10.0.0.7:4053", "[::1]:4053"], _seeds.All.AsEnumerable());
        Assert.False(_seeds.Resolved(Named, [IPAddress.IPv6Loopback, IPAddress.Parse("10.0.0.7")]));
    }

    [Fact]
    public void A_host_name_that_a_discovery_finds_is_a_seed_until_it_finds_another()
    {
        Assert.Equal(["10.0.0.8:4053"], _seeds.SetDiscovered(["file.example:4053", "10.0.0.8:4053"]).AsEnumerable());
        Assert.True(_seeds.Resolved("file.example:4053", [IPAddress.Parse("10.0.0.7")]));
        Assert.Equal([Numbered, Named, "file.example:4053", "10.0.0.7:4053"], _seeds.All.AsEnumerable());

        _seeds.SetDiscovered(["other.example:4053"]);

        Assert.False(_seeds.Resolved("file.example:4053", [IPAddress.Parse("10.0.0.9")]));
        Assert.Equal([Numbered, Named, "other.example:4053"], _seeds.All.AsEnumerable());
    }

    /// <summary>Its machine may have started later than this one, or anew.</summary>
    [Fact]
    public void A_host_name_that_resolves_to_another_address_later_is_greeted_there()
    {
        _seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]);

        Assert.True(_seeds.Resolved(Named, [IPAddress.Parse("10.0.0.8")]));

        Assert.Equal([Numbered, Named, "10.0.0.8:4053"], _seeds.All.AsEnumerable());
        Assert.Equal([(Named, "chat.example")], _seeds.PendingLookups);
    }

    [Fact]
    public void Once_a_node_lives_under_a_spelling_the_others_are_given_up()
    {
        _seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]);

        Assert.True(SetLiveNodes("10.0.0.7:4053"));

        Assert.Equal([Numbered, "10.0.0.7:4053"], _seeds.All.AsEnumerable());
        Assert.Equal([Numbered], _seeds.Silent);
        Assert.Empty(_seeds.PendingLookups);
        Assert.False(_seeds.Resolved(Named, [IPAddress.Parse("10.0.0.8")]));
    }

    /// <summary>Else a node that has outlived its seed never finds the next one, and there are two clusters.</summary>
    [Fact]
    public void When_its_node_is_gone_the_name_of_a_seed_is_looked_up_and_followed_again_each_time()
    {
        _seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]);
        SetLiveNodes("10.0.0.7:4053");

        foreach (var next in (string[])["10.0.0.8", "10.0.0.9"])
        {
            SetLiveNodes();
            Assert.Equal([(Named, "chat.example")], _seeds.PendingLookups);
            Assert.True(_seeds.Resolved(Named, [IPAddress.Parse(next)]));
            Assert.Equal([Numbered, $"{next}:4053"], _seeds.All.AsEnumerable());
            SetLiveNodes($"{next}:4053");
            Assert.Empty(_seeds.PendingLookups);
        }
    }

    /// <summary>Two connections to one node end each other, so that it would take long to be heard after a cut.</summary>
    [Fact]
    public void A_seed_that_is_gone_and_still_has_its_address_is_greeted_there_alone()
    {
        _seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]);
        SetLiveNodes("10.0.0.7:4053");
        SetLiveNodes();

        Assert.False(_seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]));
        Assert.False(_seeds.Resolved(Named, []));

        Assert.Equal([Numbered, "10.0.0.7:4053"], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void A_seed_that_advertises_its_name_is_greeted_by_that_alone_and_never_looked_up_again()
    {
        SetLiveNodes(Named);
        SetLiveNodes();

        Assert.Empty(_seeds.PendingLookups);
        Assert.False(_seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]));
    }

    [Fact]
    public void Of_many_machines_behind_one_name_all_are_greeted_again_when_the_one_that_was_met_is_gone()
    {
        IPAddress[] machines = [IPAddress.Parse("10.0.0.7"), IPAddress.Parse("10.0.0.8")];
        _seeds.Resolved(Named, machines);
        SetLiveNodes("10.0.0.7:4053");
        SetLiveNodes();

        Assert.True(_seeds.Resolved(Named, machines));

        Assert.Equal([Numbered, "10.0.0.7:4053", "10.0.0.8:4053"], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void No_more_is_greeted_than_there_is_room_for_and_each_seed_comes_before_its_other_spellings()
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

    /// <summary>All nodes can be given the same seeds, each among them by its name.</summary>
    [Theory]
    [InlineData("10.0.0.5")]
    [InlineData("::1", "10.0.0.5")]
    [InlineData("127.0.1.1")]
    public void A_name_that_leads_to_this_node_alone_is_greeted_only_when_it_leads_elsewhere(params string[] addresses)
    {
        Assert.True(_seeds.Resolved(Named, addresses.Select(IPAddress.Parse)));

        Assert.Equal([Numbered], _seeds.All.AsEnumerable());
        Assert.Equal([Numbered], _seeds.Silent);
        Assert.False(_seeds.Resolved(Named, addresses.Select(IPAddress.Parse)));

        // Its name was given to another machine, which knows nobody else.
        Assert.Equal([(Named, "chat.example")], _seeds.PendingLookups);
        Assert.True(_seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]));
        Assert.Contains("10.0.0.7:4053", _seeds.All);
    }

    [Fact]
    public void On_one_machine_a_name_leads_to_the_nodes_at_other_ports()
    {
        var seeds = new SeedAliases(["localhost:1", "localhost:2"], "127.0.0.1:1", countMax: 10);
        foreach (var seed in (string[])["localhost:1", "localhost:2"])
        {
            seeds.Resolved(seed, [IPAddress.IPv6Loopback, IPAddress.Loopback]);
        }

        Assert.Equal(["localhost:2", "[::1]:2", "127.0.0.1:2"], seeds.All.AsEnumerable());
    }

    [Fact]
    public void A_name_that_leads_to_this_node_and_to_others_is_greeted_at_theirs()
    {
        _seeds.Resolved(Named, [IPAddress.Parse("10.0.0.5"), IPAddress.Parse("10.0.0.7"), IPAddress.IPv6Loopback]);

        Assert.Equal([Numbered, "10.0.0.7:4053"], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void An_address_that_no_node_can_advertise_is_not_greeted()
    {
        Assert.False(_seeds.Resolved(Named, [IPAddress.Parse("fe80::1%2")]));

        Assert.Equal([Numbered, Named], _seeds.All.AsEnumerable());
    }

    [Fact]
    public void A_seed_that_answers_nowhere_keeps_all_its_spellings()
    {
        _seeds.Resolved(Named, [IPAddress.Parse("10.0.0.7")]);

        Assert.False(SetLiveNodes("10.0.0.6:4053"));

        Assert.Equal(3, _seeds.All.Length);
        Assert.Equal([Numbered, Named], _seeds.Silent);
    }

    private bool SetLiveNodes(params string[] live) => _seeds.SetLiveNodes(live.ToHashSet(StringComparer.Ordinal));
}
