using System.Buffers;
using System.Globalization;

namespace PresenceTracker.Protocol.Identity;

/// <summary>Validates a node's address: <c>host:port</c>. Settings, messages and the core all use this rule.</summary>
internal static class NodeAddress
{
    /// <summary>The most bytes in an address. A DNS name has at most 253 bytes (RFC 1035).</summary>
    public const int BytesMax = 255;

    /// <summary>Describes what <see cref="IsValid"/> allows, for error messages.</summary>
    public const string Form = "host:port with a port from 1 to 65535, at most 255 bytes";

    /// <summary>Describes what <see cref="CanBeDialled"/> allows, for error messages.</summary>
    public const string HostForm = "a host name or an IP address, at most 249 bytes, that other nodes can dial";

    private const int PortDigitsMax = 5;

    // DNS names and IPv4 and IPv6 addresses use only these characters, and none of them has a special meaning in an actor path.
    private static readonly SearchValues<char> HostCharacters = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_[]:"
    );

    /// <summary>Whether the address has the <see cref="Form"/>, with a host that <see cref="IsHost"/> allows.</summary>
    public static bool IsValid(ReadOnlySpan<char> address)
    {
        var colon = address.LastIndexOf(':');
        if (colon < 1 || address.Length > BytesMax || address.Length - colon - 1 > PortDigitsMax)
        {
            return false;
        }

        return IsHost(address[..colon])
            && int.TryParse(address[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= ushort.MaxValue;
    }

    /// <summary>
    /// Returns the host of an address that <see cref="IsValid"/> allows. Strips the brackets of an IPv6 address, so that it can be parsed.
    /// </summary>
    public static string HostOf(string address) => address[..address.LastIndexOf(':')].Trim('[', ']');

    /// <summary>Whether other nodes can dial this host. They cannot dial an address that stands for all interfaces.</summary>
    public static bool CanBeDialled(string host) =>
        IsHost(host) && host.Length < BytesMax - PortDigitsMax && host is not ("0.0.0.0" or "::" or "[::]");

    /// <summary>
    /// Whether the text can be a node's host: it is not empty and has only characters that occur in host names or IP addresses.
    /// </summary>
    public static bool IsHost(ReadOnlySpan<char> host) => !host.IsEmpty && !host.ContainsAnyExcept(HostCharacters);
}
