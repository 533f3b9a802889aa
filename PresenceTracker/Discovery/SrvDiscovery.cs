using DnsClient;

namespace PresenceTracker.Discovery;

/// <summary>Discovers nodes and their ports from DNS SRV records (RFC 2782), such as those of a Kubernetes headless service.</summary>
/// <param name="service">As <c>_service._proto.name</c>.</param>
/// <param name="dns">The client for SRV queries, which .NET's resolver does not support.</param>
internal sealed class SrvDiscovery(string service, ILookupClient dns, DiscoveryContext context) : IDiscovery
{
    public string Name { get; } = $"the service {service}";

    public DiscoverySource Source => DiscoverySource.Dns;

    public async Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        string[] nodes;
        try
        {
            var answer = await dns.QueryAsync(service, QueryType.SRV, cancellationToken: cancellation).ConfigureAwait(false);
            var targets = answer.Answers.SrvRecords().Select(record => $"{record.Target.Value.TrimEnd('.')}:{record.Port}");
            nodes = [.. targets.Select(target => target.ToLowerInvariant()).Order(StringComparer.Ordinal)];
        }
        catch (ArgumentException)
        {
            // DnsClient looks for name servers on each query, and throws this exception if it finds none.
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, "no name server is configured");
        }
        catch (Exception failure) when (failure is DnsResponseException or DnsResponseParseException or DnsXidMismatchException)
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"no name server responded: {failure.Message}");
        }

        if (nodes.Length == 0)
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, "it has no SRV records");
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
}
