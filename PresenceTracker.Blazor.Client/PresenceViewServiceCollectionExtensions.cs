using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Http.Connections;
using Microsoft.AspNetCore.Http.Connections.Client;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds presence to Blazor WebAssembly.</summary>
public static partial class PresenceViewServiceCollectionExtensions
{
    /// <summary>Adds the services that the presence components need in the browser. All components share one connection.</summary>
    /// <param name="hubUrl">The URL of <c>MapPresenceHub</c>, absolute or relative to the application's base URL.</param>
    /// <param name="configure">
    /// Changes the connection options, for example to set an access token. By default the connection uses WebSockets without negotiation,
    /// so it needs no sticky sessions, and the browser sends its cookies.
    /// </param>
    public static IServiceCollection AddPresenceClient(
        this IServiceCollection services,
        string hubUrl = "hubs/presence",
        Action<IServiceProvider, HttpConnectionOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(hubUrl);

        // If shared code calls this on the server too, the registrations of AddPresence win, whichever is called first.
        services.TryAddSingleton(new PresenceViewSource.Registration(typeof(HubViewSource)));
        services.TryAddScoped(provider => new PageConnection(() => CreateClient(provider)));
        services.TryAddScoped<RoomHandover>();
        services.TryAddScoped(provider => new PrerenderedData(provider.GetService<PersistentComponentState>()));
        return services;

        PresenceHubClient CreateClient(IServiceProvider provider)
        {
            var url = provider.GetRequiredService<NavigationManager>().ToAbsoluteUri(hubUrl);
            var logger = provider.GetService<ILogger<PresenceHubClient>>();
            var client = new PresenceHubClient(CreateBuilder, provider.GetService<IOptions<PresenceHubClientOptions>>()?.Value, logger);
            if (logger is not null)
                client.HandlerFailed += error => LogClientFailed(logger, error);
            return client;

            IHubConnectionBuilder CreateBuilder() => new HubConnectionBuilder().WithUrl(url, HttpTransportType.WebSockets, options =>
                {
                    options.SkipNegotiation = true;
                    configure?.Invoke(provider, options);
                });
        }
    }

    [LoggerMessage(3420, LogLevel.Error, "The presence client failed to handle an event")]
    private static partial void LogClientFailed(ILogger logger, Exception error);
}
