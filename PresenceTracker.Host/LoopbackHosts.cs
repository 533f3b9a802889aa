using System.Net;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host;

/// <summary>Which of the URLs that a node serves are reached from its own machine alone.</summary>
internal static class LoopbackHosts
{
    // What a browser on the machine calls it.
    private static readonly string[] Names = ["localhost", "127.0.0.1", "[::1]"];

    /// <summary>Why it is no URL that can be served; null if it is one. Only those can be asked about below.</summary>
    public static string? FaultOf(string url)
    {
        try
        {
            var address = BindingAddress.Parse(url);
            return IsPipe(address) ? null
                : !IsHttp(address) ? "expected http://HOST:PORT without quotes; separate several URLs with a semicolon"
                : address.Port is >= 0 and <= ushort.MaxValue ? null
                : $"expected a port from 0 (any free port) to {ushort.MaxValue}";
        }
        catch (FormatException malformed)
        {
            return malformed.Message;
        }
    }

    /// <summary>
    /// The URLs to serve: the given ones plus those in Kestrel's own configuration section, if any. Invalid URLs are skipped.
    /// </summary>
    /// <param name="faults">Receives one error line for each invalid URL.</param>
    public static IReadOnlyList<string> Served(IEnumerable<string> urls, IConfiguration configuration, List<string> faults)
    {
        var sections = configuration.GetSection("Kestrel:Endpoints").GetChildren().Select(endpoint => endpoint["Url"]).OfType<string>();
        var served = new List<string>();
        foreach (var url in urls.Concat(sections))
        {
            if (FaultOf(url) is { } fault)
            {
                faults.Add($"{HostOption.Urls.Argument} {url}: {fault}");
            }
            else
            {
                served.Add(url);
            }
        }

        return served;
    }

    /// <summary>
    /// What <c>AllowedHosts</c> says, with semicolons as ASP.NET Core wants them. It passes over a list, and would refuse every request for
    /// a name that none can have.
    /// </summary>
    /// <returns>Null if it is not set.</returns>
    public static string? Given(IConfiguration configuration, List<string> faults)
    {
        const string name = "AllowedHosts";
        var section = configuration.GetSection(name);
        var hosts = PlainText.Items(string.Join(';', section.GetChildren().Select(host => host.Value).Prepend(section.Value)));
        faults.AddRange(
            hosts
                .Where(host => !IsHost(host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host))
                .Select(host => $"{name} {host}: expected a name such as presence.example, without http:// and port")
        );
        return hosts.Length == 0 ? null : string.Join(';', hosts);
    }

    public static bool IsLoopback(string url)
    {
        var address = BindingAddress.Parse(url);
        return IsPipe(address) || IsLoopback(address);
    }

    /// <summary>Whether serving the URL would conflict with a listener on the given host and port.</summary>
    /// <param name="port">The listener's port; 0 means any free port.</param>
    public static bool Takes(string url, string host, int port)
    {
        var address = BindingAddress.Parse(url);
        if (IsPipe(address) || port == 0 || address.Port != port)
            return false;

        // Kestrel serves every address of the machine under any other name.
        var (served, listened) = (AddressOf(address.Host) ?? IPAddress.Any, AddressOf(host));
        return IsAny(served) || (listened is not null && (IsAny(listened) || listened.Equals(served)));

        static bool IsAny(IPAddress ip) => ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any);
        static IPAddress? AddressOf(string host) =>
            IPAddress.TryParse(host, out var ip) ? ip
            : IsLocal(host) ? IPAddress.Loopback
            : null;
    }

    /// <summary>Whether only this machine is called so.</summary>
    public static bool IsLocal(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase) || (IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip));

    /// <summary>
    /// The hosts under which a node may be asked whose URLs are all on this machine: a foreign name that leads here is that of a site which
    /// wants its pages to be taken for the node's own. Null if the node is to be reached by other names: from elsewhere, or through pipes.
    /// </summary>
    public static string? AllowedHosts(IReadOnlyCollection<string> urls)
    {
        var addresses = urls.Select(BindingAddress.Parse).Where(address => !IsPipe(address)).ToList();
        return addresses.Count > 0 && addresses.All(IsLoopback)
            ? string.Join(';', Names.Concat(addresses.Select(address => address.Host)).Distinct(StringComparer.OrdinalIgnoreCase))
            : null;
    }

    // The parser takes whatever has :// in it.
    private static bool IsHttp(BindingAddress address) =>
        address.Scheme.ToUpperInvariant() is "HTTP" or "HTTPS"
        && address.PathBase.Length == 0
        && (address.Host == "+" || IsHost(address.Host));

    private static bool IsHost(string host) => host == "*" || Uri.CheckHostName(host.Trim('[', ']')) != UriHostNameType.Unknown;

    private static bool IsPipe(BindingAddress address) => address.IsUnixPipe || address.IsNamedPipe;

    private static bool IsLoopback(BindingAddress address) => IsLocal(address.Host);
}
