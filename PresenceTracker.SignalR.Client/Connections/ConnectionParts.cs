using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Connections.Client;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>A connection, and the hooks into it that <see cref="HubConnection"/> does not expose. The client works without each.</summary>
/// <param name="Services">The services of the connection's builder, which have its protocol and its options.</param>
/// <param name="Factory">Adds the client's ID to the URL, and whether it can move to another node by opening a second connection.</param>
/// <param name="Events">On a connection shared with the application, keeps presence events from waiting behind its handlers.</param>
/// <param name="Traffic">Lets the client notice a silent server.</param>
/// <param name="MissingFields">The private SignalR fields that reflection did not find in a shared connection, for the log.</param>
internal sealed record ConnectionParts(
    HubConnection Connection,
    IServiceProvider? Services,
    IdentifyingConnectionFactory? Factory,
    EventReceiver? Events,
    TrafficMonitor? Traffic,
    IReadOnlyList<string> MissingFields
)
{
    /// <summary>Builds an unshared connection with public API only. <c>builder.Build</c> runs the callbacks that set the hooks.</summary>
    public static ConnectionParts Build(IHubConnectionBuilder builder)
    {
        IServiceProvider? services = null;
        IdentifyingConnectionFactory? factory = null;
        builder.Services.AddSingleton<IConnectionFactory>(provider =>
        {
            services = provider;
            var options = provider.GetRequiredService<IOptions<HttpConnectionOptions>>();
            return factory = new(new HttpConnectionFactory(options, provider.GetRequiredService<ILoggerFactory>()), canMove: true);
        });

        // The connection uses the protocol that was registered last.
        TrafficMonitor? traffic = null;
        if (builder.Services.Last(service => service.ServiceType == typeof(IHubProtocol)).ImplementationType is { } protocol)
        {
            builder.Services.AddSingleton(protocol);
            builder.Services.AddSingleton<IHubProtocol>(provider => traffic = new((IHubProtocol)provider.GetRequiredService(protocol)));
        }

        var connection = builder.Build();
        return new(connection, services, factory, Events: null, traffic, MissingFields: []);
    }
}
