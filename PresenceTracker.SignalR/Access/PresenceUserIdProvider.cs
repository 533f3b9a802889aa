using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>Gives SignalR the user ID that the other endpoints use.</summary>
internal sealed class PresenceUserIdProvider(IOptions<PresenceHubOptions> options) : IUserIdProvider
{
    /// <summary>Replaces SignalR's default provider, but not the application's own.</summary>
    public static void AddTo(IServiceCollection services)
    {
        for (var index = 0; index < services.Count; index++)
        {
            var service = services[index];
            if (service.ServiceType == typeof(IUserIdProvider) && service.ImplementationType == typeof(DefaultUserIdProvider))
                services[index] = ServiceDescriptor.Singleton<IUserIdProvider, PresenceUserIdProvider>();
        }
    }

    public string? GetUserId(HubConnectionContext connection) => options.Value.UserIdOf(connection.User);
}
