using System.Net;
using DnsClient;

namespace PresenceTracker.Discovery;

/// <summary>
/// A service whose SRV records (RFC 2782) say where its nodes are, each with a port of its own, such as a named port of a headless service
/// of Kubernetes.
/// </summary>
/// <param name="service">As <c>_service._proto.name</c>.</param>
/// <param name="self">The address that this node advertises.</param>
/// <param name="countMax">How many addresses are taken.</param>
/// <param name="names">Asks name servers, which .NET does for addresses alone.</param>
/// <param name="resolve">Asks for the addresses of a name.</param>
internal sealed class SrvDiscovery(
    string service,
    string self,
    int countMax,
    ILookupClient names,
    Func<string, CancellationToken, Task<IPAddress[]>> resolve
) : IDiscovery
{
    // Nodes advertise what this one does: the names in the records, or the addresses of these.
    private readonly bool _isByName = !IPAddress.TryParse(NodeAddress.HostOf(self), out _);

    public string Name { get; } = $"the service {service}";

    public DiscoverySource Source => DiscoverySource.Dns;

    public async Task<Finding> LookAsync(CancellationToken cancellation)
    {
        string[] nodes;
        try
        {
            var answer = await names.QueryAsync(service, QueryType.SRV, cancellationToken: cancellation);
            nodes =
            [
                .. answer
                    .Answers.SrvRecords()
                    .Select(record => $"{record.Target.Value.TrimEnd('.')}:{record.Port}".ToLowerInvariant())
                    .Order(StringComparer.Ordinal),
            ];
        }
        catch (ArgumentException)
        {
            // Each query looks for name servers anew, and says so if there are none.
            return Finding.Nothing(DiscoveryFaultKind.Unresolved, "no name server is configured");
        }
        catch (Exception unanswered) when (unanswered is DnsResponseException or DnsResponseParseException or DnsXidMismatchException)
        {
            return Finding.Nothing(DiscoveryFaultKind.Unresolved, $"no name server responded: {unanswered.Message}");
        }

        if (nodes.Length == 0)
        {
            return Finding.Nothing(DiscoveryFaultKind.Unresolved, "it has no SRV records");
        }

        var beyond = DiscoveryFault.Beyond(countMax, nodes.Length, "records");
        var taken = nodes.Take(countMax).Where(node => NodeAddress.IsValid(node));
        if (_isByName)
        {
            return new Finding([.. taken], beyond);
        }

        var found = await Task.WhenAll(taken.Select(node => new DnsDiscovery(node, self, countMax, resolve).LookAsync(cancellation)));
        return Finding.Of(found, beyond);
    }
}
