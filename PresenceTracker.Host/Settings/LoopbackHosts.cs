using System.Net;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host.Settings;

/// <summary>Validates and completes the URLs that the Host serves, and determines whether only this machine can reach them.</summary>
internal static class LoopbackHosts
{
    private const string Ipv4Any = "://0.0.0.0";

    // The host names that a browser uses for its own machine.
    private static readonly string[] Names = ["localhost", "127.0.0.1", "[::1]"];

    /// <summary>Returns why Kestrel cannot serve the URL, or null if it can.</summary>
    private static string? ValidateUrl(string url)
    {
        try
        {
            var address = BindingAddress.Parse(url);
            if (IsPipe(address))
                return null;
            if (!IsHttp(address))
                return "expected http://HOST:PORT without quotes; separate several URLs with a semicolon";
            return address.Port is >= 0 and <= ushort.MaxValue ? null : $"expected a port from 0 (any free port) to {ushort.MaxValue}";
        }
        catch (FormatException malformed)
        {
            return malformed.Message;
        }
    }

    /// <summary>
    /// The URLs to serve: the given ones plus those in Kestrel's own configuration section, if any. Invalid URLs are skipped.
    /// </summary>
    /// <param name="errors">Receives one error line for each invalid URL.</param>
    public static IReadOnlyList<string> ServedUrls(IEnumerable<string> urls, IConfiguration configuration, List<string> errors)
    {
        var sections = configuration.GetSection("Kestrel:Endpoints").GetChildren().Select(endpoint => endpoint["Url"]).OfType<string>();
        var all = urls.Concat(sections).Select(url => (Url: url, Error: ValidateUrl(url))).ToList();
        errors.AddRange(from one in all where one.Error is not null select $"{HostOption.Urls.Argument} {one.Url}: {one.Error}");
        return [.. from one in all where one.Error is null select one.Url];
    }

    /// <summary>
    /// Reads <c>AllowedHosts</c> as the semicolon-separated text that ASP.NET Core expects. ASP.NET Core would ignore a JSON array, and an
    /// invalid name would make it reject every request.
    /// </summary>
    /// <returns>Null if it is not set.</returns>
    public static string? ReadAllowedHosts(IConfiguration configuration, List<string> errors)
    {
        const string name = "AllowedHosts";
        var section = configuration.GetSection(name);
        var hosts = PlainText.Items(string.Join(';', section.GetChildren().Select(host => host.Value).Prepend(section.Value)));
        errors.AddRange(
            hosts
                .Where(host => !IsHost(host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host))
                .Select(host => $"{name} {host}: expected a name such as presence.example, without http:// and port")
        );
        return hosts.Length == 0 ? null : string.Join(';', hosts);
    }

    /// <summary>Whether only this machine can reach the URL, which includes Unix sockets and named pipes.</summary>
    public static bool IsLoopback(string url) => BindingAddress.Parse(url) is var address && (IsPipe(address) || IsLocal(address.Host));

    /// <summary>Whether serving the URL would conflict with a listener on the given host and port.</summary>
    /// <param name="port">The listener's port; 0 means any free port.</param>
    public static bool ConflictsWith(string url, string host, int port)
    {
        var address = BindingAddress.Parse(url);
        if (IsPipe(address) || port == 0 || address.Port != port)
            return false;

        // For any host name other than localhost, Kestrel binds to all addresses.
        var (served, listened) = (AddressOf(address.Host) ?? IPAddress.Any, AddressOf(host));
        return MachineAddress.IsAny(served) || (listened is not null && (MachineAddress.IsAny(listened) || listened.Equals(served)));

        static IPAddress? AddressOf(string host) =>
            IPAddress.TryParse(host, out var ip) ? ip
            : IsLocal(host) ? IPAddress.Loopback
            : null;
    }

    /// <summary>Whether the host is <c>localhost</c> or a loopback address.</summary>
    public static bool IsLocal(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase) || (IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip));

    /// <summary>
    /// The default for <c>AllowedHosts</c>. A node that serves only loopback URLs accepts only local names, which prevents DNS rebinding.
    /// </summary>
    /// <returns>Null, which allows any name, if other machines can reach the node or it serves only pipes.</returns>
    public static string? AllowedHosts(IReadOnlyCollection<string> urls)
    {
        var addresses = urls.Select(BindingAddress.Parse).Where(address => !IsPipe(address)).ToList();
        return addresses.Count > 0 && addresses.All(address => IsLocal(address.Host))
            ? string.Join(';', Names.Concat(addresses.Select(address => address.Host)).Distinct(StringComparer.OrdinalIgnoreCase))
            : null;
    }

    /// <summary>
    /// Makes <c>0.0.0.0</c> in a URL mean all addresses if the machine has no IPv4 or the node advertises an IPv6 address, so that the
    /// container image works in an IPv6 pod.
    /// </summary>
    /// <param name="publicHost">The address that the node advertises, if it was set.</param>
    public static string WidenToIpv6(string urls, string? publicHost) =>
        urls.Contains(Ipv4Any, StringComparison.Ordinal) && (IsIpv6(publicHost) || MachineAddress.AreIpv6Only(MachineAddress.All()))
            ? urls.Replace(Ipv4Any, "://[::]", StringComparison.Ordinal)
            : urls;

    private static bool IsIpv6(string? host) => IPAddress.TryParse(host, out var address) && MachineAddress.IsIpv6(address);

    // BindingAddress.Parse accepts any text that contains ://.
    private static bool IsHttp(BindingAddress address) =>
        address.Scheme.ToUpperInvariant() is "HTTP" or "HTTPS"
        && address.PathBase.Length == 0
        && (address.Host == "+" || IsHost(address.Host));

    private static bool IsHost(string host) => host == "*" || Uri.CheckHostName(host.Trim('[', ']')) != UriHostNameType.Unknown;

    private static bool IsPipe(BindingAddress address) => address.IsUnixPipe || address.IsNamedPipe;
}
