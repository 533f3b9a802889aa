using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Connections.Client;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Client.Connections;

/// <summary>A connection, and what the client needs beyond the members of <see cref="HubConnection"/>. Each part can be absent.</summary>
/// <param name="Services">The services of the connection's builder, which have its protocol and its options.</param>
/// <param name="MissingFields">The fields that <see cref="HubConnectionInternals"/> did not find.</param>
internal sealed record ConnectionParts(
    HubConnection Connection,
    IServiceProvider? Services,
    IdentifyingConnectionFactory? Factory,
    EventReceiver? Events,
    IReadOnlyList<string> MissingFields
)
{
    /// <summary>Builds a connection for the client alone, using only public API.</summary>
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
        var connection = builder.Build();
        return new(connection, services, factory, Events: null, MissingFields: []);
    }
}
