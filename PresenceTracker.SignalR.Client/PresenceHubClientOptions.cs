using System.Text.Json;

namespace PresenceTracker.SignalR.Client;

/// <summary>Options of a <see cref="PresenceHubClient"/>. The client reads them once, when it is created.</summary>
public sealed class PresenceHubClientOptions
{
    /// <summary>
    /// The options for reading and writing all metas and message payloads. Default: the web defaults, which use camelCase. In a trimmed or
    /// Native AOT application, pass the options of your source-generated context.
    /// </summary>
    public JsonSerializerOptions? JsonSerializerOptions { get; set; }

    /// <summary>The context on which all events are raised, such as that of a UI or game thread. Default: the thread pool.</summary>
    public SynchronizationContext? SynchronizationContext { get; set; }
}
