using System.Text.Json;

namespace PresenceTracker;

/// <summary>Options for a <see cref="PresenceClient"/>.</summary>
public sealed class PresenceClientOptions
{
    /// <summary>
    /// The nodes to contact first, each as <c>host:port</c> exactly as that node advertises it. One reachable node is enough, because it
    /// reports the others.
    /// </summary>
    public IList<string> ContactPoints { get; } = [];

    /// <summary>
    /// The name of the nodes' actor system. Default: <c>presence</c>, the name of the systems that PresenceTracker creates.
    /// </summary>
    public string SystemName { get; set; } = PresenceTrackerOptions.SystemName;

    /// <summary>
    /// How long presences stay listed after this program is killed or disconnected. 1 second to 24 hours. Default: 30 seconds. With less
    /// than 10 seconds, presences may expire during a failover.
    /// </summary>
    public TimeSpan Lease { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The cluster's token, for nodes that have <c>presence.cluster.gateway-requires-token = on</c>. Without the right token, calls throw
    /// <see cref="RefusedByClusterException"/> with the code <see cref="PresenceErrorCode.Unauthenticated"/>.
    /// </summary>
    public string? Token { get; set; }

    /// <summary>
    /// The options for reading and writing all typed metas, such as those of a source-generated context. They are
    /// copied at startup. Default: the web defaults, which use camelCase.
    /// </summary>
    public JsonSerializerOptions? JsonSerializerOptions { get; set; }

    /// <summary>Additional settings in HOCON, for example <c>presence.tls</c>.</summary>
    public string? Hocon { get; set; }
}
