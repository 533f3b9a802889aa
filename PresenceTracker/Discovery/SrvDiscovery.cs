using System.Net;
using DnsClient;

namespace PresenceTracker.Discovery;

/// <summary>Discovers nodes and their ports from DNS SRV records (RFC 2782), such as those of a Kubernetes headless service.</summary>
/// <param name="service">As <c>_service._proto.name</c>.</param>
/// <param name="self">The address that this node advertises.</param>
/// <param name="dns">The client for SRV queries, which .NET's resolver does not support.</param>
internal sealed class SrvDiscovery(
    string service,
    string self,
    int countMax,
    ILookupClient dns,
    Func<string, CancellationToken, Task<IPAddress[]>> resolve
) : IDiscovery
{
    // Assumes that all nodes advertise the same form as this one: host names or IP addresses.
    private readonly bool _advertisesName = !IPAddress.TryParse(NodeAddress.HostOf(self), out _);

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

        var overLimit = DiscoveryFault.IfOverLimit(countMax, nodes.Length, "records");
        var valid = nodes.Take(countMax).Where(node => NodeAddress.IsValid(node));
        if (_advertisesName)
        {
            return new DiscoveryResult([.. valid], overLimit);
        }

        var found = await Task.WhenAll(valid.Select(node => new DnsDiscovery(node, self, countMax, resolve).PollAsync(cancellation)))
            .ConfigureAwait(false);
        return DiscoveryResult.Of(found, overLimit);
    }
}
