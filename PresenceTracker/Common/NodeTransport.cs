using System.Diagnostics.Metrics;

namespace PresenceTracker;

/// <summary>
/// A server that carries all traffic between nodes, in place of direct connections. The package PresenceTracker.Redis has the only
/// implementation, <c>RedisTransport</c>.
/// </summary>
public abstract class NodeTransport
{
    internal NodeTransport() { }

    /// <summary>The kind of server, for messages.</summary>
    internal abstract string Name { get; }

    /// <summary>The Akka.Remote transport driver. It starts and stops the node's link.</summary>
    internal abstract Type Driver { get; }

    internal abstract INodeLink CreateLink(string clusterName);
}

/// <summary>One node's connection to the server of a <see cref="NodeTransport"/>. Thread-safe.</summary>
internal interface INodeLink
{
    /// <summary>Raised on any thread when <see cref="IsConnected"/> or <see cref="Nodes"/> has changed. Handlers must not block.</summary>
    event Action? Changed;

    /// <summary>Raised every second while a server fails that other nodes may depend on. Handlers must not block.</summary>
    event Action? Degraded;

    bool IsConnected { get; }

    /// <summary>Why the link is not connected. Null while it is, and during the first attempt.</summary>
    string? Failure { get; }

    /// <summary>The addresses of the other nodes that use the server; null until they are known.</summary>
    ImmutableArray<string>? Nodes { get; }

    /// <summary>Whether a connection to this address is worth attempting.</summary>
    bool CanReach(string address);

    /// <summary>Adds the link's instruments, with the node's tag.</summary>
    void Observe(Meter meter, KeyValuePair<string, object?> node);
}
