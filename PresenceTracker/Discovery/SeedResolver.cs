using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Discovery;

/// <summary>
/// Resolves the host names of seeds repeatedly, until a live node is known there. A machine that starts later may have no DNS record
/// yet, or a new address. Not thread-safe.
/// </summary>
/// <param name="self">The host and port that this node advertises.</param>
/// <param name="family">The address family in which Akka.Remote resolves names.</param>
internal sealed class SeedResolver(
    SeedAliases seeds,
    Func<string, Task<IPAddress[]>> resolve,
    ILogger log,
    string self,
    AddressFamily family
)
{
    private readonly HashSet<string> _inFlight = new(StringComparer.Ordinal);
    private readonly LoopbackWarning _loopback = new(log, self);
    private readonly HashSet<string> _failed = new(StringComparer.Ordinal);
    private readonly HashSet<string> _warnedOfFamily = new(StringComparer.Ordinal);

    /// <summary>
    /// Starts the lookups. Each result is sent to the actor as <see cref="Resolved"/> or <see cref="Unresolved"/>, and the actor passes it
    /// back to this class.
    /// </summary>
    public void Begin(IActorRef actor)
    {
        foreach (var (seed, host) in seeds.PendingLookups)
        {
            // One lookup per seed at a time, so that they do not pile up while a DNS server hangs.
            if (_inFlight.Add(seed))
            {
                resolve(host)
                    .PipeTo(actor, success: addresses => new Resolved(seed, addresses), failure: cause => new Unresolved(seed, cause));
            }
        }
    }

    /// <summary>Completes a lookup, and warns if the addresses show that the seed and this node cannot connect.</summary>
    public void OnResolved(Resolved resolved)
    {
        _inFlight.Remove(resolved.Seed);
        _loopback.WarnIfRemote(resolved.Addresses.Select(address => $"{address}"));

        // If this node advertises an IP address, the seed probably does too, and is then contacted at that address.
        var advertisesName = !IPAddress.TryParse(NodeAddress.HostOf(self), out _);
        if (advertisesName && resolved.Addresses.All(address => address.AddressFamily != family) && _warnedOfFamily.Add(resolved.Seed))
        {
            var familyName = family == AddressFamily.InterNetwork ? "IPv4" : "IPv6";
            log.SeedAddressFamilyMismatch(resolved.Seed, familyName, Configuration.PresenceConfig.DnsUseIpv6);
        }
    }

    /// <summary>Completes a failed lookup, and logs the first failure for each seed.</summary>
    public void OnUnresolved(Unresolved unresolved)
    {
        _inFlight.Remove(unresolved.Seed);
        if (_failed.Add(unresolved.Seed))
        {
            log.SeedNotResolved(unresolved.Seed, unresolved.Cause.Message);
        }
    }

    public sealed record Resolved(string Seed, IPAddress[] Addresses);

    public sealed record Unresolved(string Seed, Exception Cause);
}
