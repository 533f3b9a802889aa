using System.Net;
using System.Net.Sockets;

namespace PresenceTracker.Discovery;

/// <summary>Discovers nodes and their ports from DNS SRV records (RFC 2782), such as those of a Kubernetes headless service.</summary>
/// <param name="service">As <c>_service._proto.name</c>.</param>
/// <param name="nameServers">Empty for those of the operating system.</param>
internal sealed class SrvDiscovery(string service, IPEndPoint[] nameServers, DiscoveryContext context) : IDiscovery
{
    public string Name { get; } = $"the service {service}";

    public DiscoverySource Source => DiscoverySource.Dns;

    public async Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        DnsResult<SrvRecord> answer;
        try
        {
            using var resolver = new DnsResolver(new DnsResolverOptions { Servers = nameServers });
            answer = await resolver.ResolveSrvAsync(service, cancellation).ConfigureAwait(false);
        }
        catch (Exception failure) when (IsLookupFailure(failure))
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"its query failed: {failure.Message}");
        }

        var targets = answer.Records.Select(record => $"{record.Target.TrimEnd('.')}:{record.Port}");
        var nodes = targets.Select(target => target.ToLowerInvariant()).Order(StringComparer.Ordinal).ToArray();
        if (nodes.Length == 0)
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"it has no SRV records (response code {answer.ResponseCode})");
        }

        var overLimit = DiscoveryFault.IfOverLimit(context.CountMax, nodes.Length, "records");
        var valid = nodes.Take(context.CountMax).Where(node => NodeAddress.IsValid(node));
        // A node responds only at the address that it advertises. Assume that the others advertise what this one does: a name or an IP.
        if (context.OwnIp is null)
        {
            return new DiscoveryResult([.. valid], overLimit);
        }

        var found = await Task.WhenAll(valid.Select(node => new DnsDiscovery(node, context).PollAsync(cancellation))).ConfigureAwait(false);
        return DiscoveryResult.Of(found, overLimit);
    }

    // The last two are for a name that cannot be encoded, and for a system whose name servers cannot be read.
    private static bool IsLookupFailure(Exception failure) =>
        failure is TimeoutException or SocketException or IOException or InvalidDataException or ArgumentException or NotSupportedException;
}
