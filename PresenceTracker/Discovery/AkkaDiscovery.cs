using System.Globalization;
using System.Net;
using Akka.Discovery;
using PresenceTracker.Configuration;

namespace PresenceTracker.Discovery;

/// <summary>Discovers nodes with the application's Akka.Discovery plugin, for example for Kubernetes, Azure or AWS.</summary>
internal sealed class AkkaDiscovery(ServiceDiscovery method, PresenceSettings settings, DiscoveryContext context) : IDiscovery
{
    // The same timeout that Akka.Management uses.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(3);

    private readonly int _ownPort = int.Parse(context.Self.AsSpan(context.Self.LastIndexOf(':') + 1), CultureInfo.InvariantCulture);

    private readonly Lookup _service = new(
        settings.DiscoveryServiceName,
        settings.DiscoveryPortName.Length > 0 ? settings.DiscoveryPortName : null,
        protocol: "tcp"
    );

    public string Name { get; } = $"the Akka.Discovery service {settings.DiscoveryServiceName}";

    public DiscoverySource Source => DiscoverySource.Akka;

    public async Task<DiscoveryResult> PollAsync(CancellationToken cancellation)
    {
        ImmutableList<ServiceDiscovery.ResolvedTarget> targets;
        try
        {
            // A third-party plugin may block or ignore its timeout, so use the thread pool and a timeout of our own.
            var answer = await Task.Run(() => method.Lookup(_service, WaitTimeout), cancellation)
                .WaitAsync(2 * WaitTimeout, context.Clock, cancellation)
                .ConfigureAwait(false);
            targets = answer.Addresses;
        }
        catch (Exception failure) when (!cancellation.IsCancellationRequested)
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"the lookup failed: {failure.GetBaseException().Message}");
        }

        if (targets.IsEmpty)
        {
            return DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, "it lists no nodes, including this one");
        }

        var lookups = targets.Take(context.CountMax).Select(target => AddressesAsync(target, cancellation));
        var found = await Task.WhenAll(lookups).ConfigureAwait(false);
        var all = DiscoveryResult.Of(found, DiscoveryFault.IfOverLimit(context.CountMax, targets.Count, "nodes"));
        return all with { Addresses = all.Addresses?.Sort(StringComparer.Ordinal) };
    }

    /// <summary>Converts a target to the form that this node advertises: a host name, or an IP address of the same family.</summary>
    private async Task<DiscoveryResult> AddressesAsync(ServiceDiscovery.ResolvedTarget target, CancellationToken cancellation)
    {
        var port = settings.DiscoveryPort > 0 ? settings.DiscoveryPort : target.Port ?? _ownPort;
        var address = target.Address ?? (IPAddress.TryParse(target.Host, out var host) ? host : null);
        if (address is not null && address.AddressFamily == context.OwnIp?.AddressFamily)
        {
            return DiscoveryResult.Of([$"{new IPEndPoint(address, port)}"]);
        }

        var named = $"{target.Host}:{port}".ToLowerInvariant();
        return !NodeAddress.IsValid(named)
                ? DiscoveryResult.Failed(DiscoveryFaultKind.Unresolved, $"it has a node at {named}, which is not a valid address")
            : context.OwnIp is null ? DiscoveryResult.Of([named])
            : await new DnsDiscovery(named, context).PollAsync(cancellation).ConfigureAwait(false);
    }
}
