using PresenceTracker.Discovery;

namespace PresenceTracker.Tests.Library.Discovery;

/// <summary>
/// A beacon is the multicast datagram with which a node announces its address. If the cluster has a token, the beacon carries a proof that
/// its sender knows the token.
/// </summary>
public sealed class BeaconTests
{
    private const string Cluster = "Räume";
    private const string Address = "10.0.0.4:4053";

    private static readonly SharedToken Token = new("a secret of the cluster");

    public static TheoryData<string, byte[]> InvalidDatagrams =>
        new()
        {
            { "nothing", [] },
            { "only the magic bytes", "PTrk"u8.ToArray() },
            { "another program", "GET / HTTP/1.1\r\n\r\n"u8.ToArray() },
            { "no cluster", "PTrk\u0001"u8.ToArray() },
            { "a truncated cluster name", "PTrk\u0001\u0009name"u8.ToArray() },
            { "no address", "PTrk\u0001\u0004name"u8.ToArray() },
            { "an invalid address", "PTrk\u0001\u0006R\u00e4ume\u0004a b:"u8.ToArray() },
            { "an address that is not UTF-8", [.. "PTrk\u0001\u0006R\u00e4ume\u0004"u8, 0xFF, 0xFE, (byte)':', (byte)'1'] },
            { "trailing bytes", [.. Beacon.Write(Cluster, Address, token: null), 1] },
            { "too long", [.. Beacon.Write(Cluster, Address, Token), .. new byte[Beacon.BytesMax]] },
        };

    [Fact]
    public void A_beacon_of_the_same_cluster_yields_its_address()
    {
        Assert.Equal((Address, null), Read(Beacon.Write(Cluster, Address, token: null), token: null));
        Assert.Equal((Address, null), Read(Beacon.Write(Cluster, Address, Token), new SharedToken("a secret of the cluster")));
    }

    [Fact]
    public void The_largest_valid_beacon_is_accepted()
    {
        var (cluster, address) = (new string('c', 255), new string('h', 249) + ":65535");
        var rotating = new SharedToken("the first secret of the cluster");
        rotating.SetPrevious("an even older secret");
        var beacon = Beacon.Write(cluster, address, rotating);

        Assert.Equal(Beacon.BytesMax, beacon.Length);
        Assert.Equal((address, null), Beacon.Read(beacon, Encoding.UTF8.GetBytes(cluster), new SharedToken("an even older secret")));
    }

    [Theory]
    [MemberData(nameof(InvalidDatagrams))]
    public void An_invalid_datagram_is_reported_as_malformed(string what, byte[] datagram)
    {
        Assert.NotEmpty(what);
        Assert.Equal((null, DiscoveryFaultKind.Malformed), Read(datagram, token: null));
    }

    [Fact]
    public void Another_cluster_and_another_version_are_foreign()
    {
        Assert.Equal((null, DiscoveryFaultKind.Foreign), Read(Beacon.Write("other", Address, token: null), token: null));
        Assert.Equal((null, DiscoveryFaultKind.Foreign), Read(Beacon.Write("other", Address, Token), Token));
        Assert.Equal((null, DiscoveryFaultKind.Foreign), Read("PTrk\u0002whatever"u8.ToArray(), token: null));
    }

    [Fact]
    public void A_missing_wrong_or_unexpected_token_proof_is_rejected()
    {
        var proven = Beacon.Write(Cluster, Address, Token);
        byte[] forged = [.. Beacon.Write(Cluster, "10.0.0.5:4053", token: null), .. proven[^SharedToken.ProofBytes..]];

        Assert.Equal((null, DiscoveryFaultKind.WrongToken), Read(Beacon.Write(Cluster, Address, token: null), Token));
        Assert.Equal(
            (null, DiscoveryFaultKind.WrongToken),
            Read(Beacon.Write(Cluster, Address, new SharedToken("another secret, as long")), Token)
        );
        Assert.Equal((null, DiscoveryFaultKind.WrongToken), Read(forged, Token));
        Assert.Equal((null, DiscoveryFaultKind.WrongToken), Read(proven, token: null));
    }

    private static (string? Address, DiscoveryFaultKind? Fault) Read(byte[] datagram, SharedToken? token) =>
        Beacon.Read(datagram, Encoding.UTF8.GetBytes(Cluster), token);
}
