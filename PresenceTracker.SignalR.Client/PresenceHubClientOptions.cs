using System.Text.Json;
using Microsoft.Extensions.Logging;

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

    /// <summary>Receives rejections and lost connections at the <c>Information</c> level, and failures above it. Default: none.</summary>
    public ILogger? Logger { get; set; }

    /// <summary>
    /// Makes the connections of one program to different hubs count as one device. Generate it when the program starts, and do not store
    /// it. Unless it has 16 to 64 letters, digits, hyphens or underscores, the client's constructor throws an
    /// <see cref="ArgumentException"/>. Default: a random ID for each login.
    /// </summary>
    public string? ClientId { get; set; }
}
