using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Access;

/// <summary>What an application serves besides hubs, for <see cref="AccessStartupCheck"/>. Stored as options.</summary>
internal sealed class PresenceEndpoints
{
    /// <summary>Whether users can connect where SignalR's <c>IUserIdProvider</c> does not apply.</summary>
    public bool HasUsersOutsideHubs { get; set; }

    public static PresenceEndpoints Of(IServiceProvider services) => services.GetRequiredService<IOptions<PresenceEndpoints>>().Value;
}

/// <summary>Marks a built-in endpoint on which clients choose their topics. A derived hub inherits it.</summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class ClientEndpointAttribute : Attribute;

/// <summary>Marks an endpoint that only backends or operators may use.</summary>
internal sealed class BackendEndpoint;
