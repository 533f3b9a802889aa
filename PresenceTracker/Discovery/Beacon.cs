using System.Text;
using System.Text.Unicode;

namespace PresenceTracker.Discovery;

/// <summary>
/// The multicast datagram with which a node announces itself, modeled on libcluster's gossip strategy. It contains four magic bytes, a
/// version byte, the cluster name, the advertised address and, if the cluster has a token, a proof of it. Each text is preceded by a
/// length byte.
/// </summary>
internal static class Beacon
{
    /// <summary>The size of the largest valid datagram.</summary>
    public const int BytesMax = 5 + 1 + NameBytesMax + 1 + NodeAddress.BytesMax + (2 * SharedToken.ProofBytes);

    private const int NameBytesMax = 255;
    private const byte Version = 1;

    private static readonly byte[] Magic = "PTrk"u8.ToArray();

    public static byte[] Write(string clusterName, string address, SharedToken? token)
    {
        var name = Encoding.UTF8.GetBytes(clusterName);
        var addressUtf8 = Encoding.UTF8.GetBytes(address);
        byte[] body = [.. Magic, Version, (byte)name.Length, .. name, (byte)addressUtf8.Length, .. addressUtf8];
        return token is null ? body : [.. body, .. token.Prove(SignedBytes(body))];
    }

    /// <returns>The announced address, or the reason why the datagram is not a valid beacon of this cluster.</returns>
    public static (string? Address, DiscoveryFaultKind? Fault) Read(
        ReadOnlySpan<byte> datagram,
        ReadOnlySpan<byte> clusterName,
        SharedToken? token
    )
    {
        if (datagram.Length > BytesMax || !datagram.StartsWith(Magic) || datagram.Length == Magic.Length)
        {
            return (null, DiscoveryFaultKind.Malformed);
        }

        // Another version may have a different layout.
        if (datagram[Magic.Length] != Version)
        {
            return (null, DiscoveryFaultKind.Foreign);
        }

        var rest = datagram[(Magic.Length + 1)..];
        if (
            !TryReadText(ref rest, out var name)
            || !TryReadText(ref rest, out var addressUtf8)
            || !(rest.IsEmpty || SharedToken.IsProofLength(rest.Length))
        )
        {
            return (null, DiscoveryFaultKind.Malformed);
        }

        if (!name.SequenceEqual(clusterName))
        {
            return (null, DiscoveryFaultKind.Foreign);
        }

        if (token is null ? !rest.IsEmpty : rest.IsEmpty || !token.IsProven(SignedBytes(datagram[..^rest.Length]), rest))
        {
            return (null, DiscoveryFaultKind.WrongToken);
        }

        var address = Utf8.IsValid(addressUtf8) ? Encoding.UTF8.GetString(addressUtf8) : "";
        return NodeAddress.IsValid(address) ? (address, null) : (null, DiscoveryFaultKind.Malformed);
    }

    private static bool TryReadText(ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> text)
    {
        text = [];
        if (rest.IsEmpty || rest.Length <= rest[0])
        {
            return false;
        }

        text = rest.Slice(1, rest[0]);
        rest = rest[(1 + text.Length)..];
        return true;
    }

    // The prefix keeps a beacon's proof from being valid in a handshake.
    private static byte[] SignedBytes(ReadOnlySpan<byte> body) => [.. "beacon\0"u8, .. body];
}
