using System.Net;
using System.Net.Sockets;
using Akka.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>Finds settings that are valid individually but conflict, so that the node would start isolated or without TLS.</summary>
internal static class Contradictions
{
    // An extension such as Akka.Management's Cluster Bootstrap can join a cluster without seed nodes.
    private const string Extensions = "akka.extensions";

    /// <summary>Checks an actor system that we create, in which no application code can join a cluster.</summary>
    /// <param name="userConfig">The user's configuration, without defaults.</param>
    public static void Check(RemotingAddress address, Config userConfig, PresenceSettings settings, List<ConfigurationFault> faults)
    {
        CheckAdvertisedHost(userConfig.GetString(PresenceConfig.PublicHost, address.PublicHost ?? address.BindHost), settings, faults);
        if (settings.IsInAkkaCluster && IsEmpty(ClusterMembership.SeedNodes) && IsEmpty(Extensions))
        {
            const string allowed = "at least one seed node (this node, if it is the first), because akka.actor.provider is cluster";
            faults.Add(ClusterMembership.SeedNodes, "empty", allowed);
        }

        if (settings is { TlsCertificate: not null, IsAkkaTlsEnabled: false } && userConfig.HasPath(PresenceConfig.EnableTls))
        {
            const string allowed = "on or no value, because presence.tls has a certificate";
            faults.Add(PresenceConfig.EnableTls, userConfig.GetString(PresenceConfig.EnableTls), allowed);
        }

        bool IsEmpty(string list) => userConfig.GetStringList(list, []).Count == 0;
    }

    /// <summary>
    /// Reports a file that would override a port or host set elsewhere, which would make the node listen at an unexpected address.
    /// </summary>
    public static void CheckFile(Hocon.HoconDocument file, RemotingAddress address, List<ConfigurationFault> faults)
    {
        var defaults = new PresenceTrackerOptions();
        Compare(PresenceConfig.BindPort, $"{address.BindPort}", $"{defaults.NodePort}", nameof(defaults.NodePort));
        Compare(PresenceConfig.BindHost, address.BindHost, defaults.NodeHost, nameof(defaults.NodeHost));

        void Compare(string key, string given, string byDefault, string name)
        {
            // The container image sets 0.0.0.0, and a file may narrow that to one address.
            if (given != byDefault && given != $"{IPAddress.Any}" && file.Config.GetString(key, given) is var written && written != given)
            {
                faults.Add(key, written, $"no value, because {name} is {given}", file.SourceOf(key));
            }
        }
    }

    /// <param name="host">
    /// The host that this node advertises. It identifies the node to its peers, and on another machine a loopback address refers to a
    /// different node.
    /// </param>
    public static void CheckAdvertisedHost(string host, PresenceSettings settings, List<ConfigurationFault> faults)
    {
        if (IsLoopback(host) && FirstRemoteAddress(settings.Seeds) is { } seed)
        {
            faults.Add(PresenceConfig.PublicHost, host, $"an address of this machine that the seed {seed} can reach");
        }
    }

    /// <summary>
    /// The first address that belongs to another machine; null if none does, as far as can be determined without DNS lookups.
    /// </summary>
    public static string? FirstRemoteAddress(IEnumerable<string> addresses) => addresses.FirstOrDefault(IsRemote);

    public static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    private static bool IsRemote(string seed) =>
        IPEndPoint.TryParse(seed, out var endPoint) && !IPAddress.IsLoopback(endPoint.Address) && !IsLocal(endPoint.Address);

    // Test by binding, because listing the network interfaces needs permissions that a service may lack.
    private static bool IsLocal(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, port: 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
