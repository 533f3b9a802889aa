using System.Collections.Concurrent;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Connections;

/// <summary>
/// Kestrel's socket transport, which can stop listening while its connections stay open. A load balancer without health checks, such as
/// nginx, tries another node only if it fails to connect.
/// </summary>
internal sealed class ListenerFactory(IOptions<SocketTransportOptions> options, ILoggerFactory loggers)
    : IConnectionListenerFactory,
        IConnectionListenerFactorySelector
{
    private readonly SocketTransportFactory _sockets = new(options, loggers);
    private readonly ConcurrentQueue<IConnectionListener> _listeners = new();

    /// <summary>False if the server is not Kestrel, or uses another transport.</summary>
    public bool HasBound { get; private set; }

    /// <summary>Replaces Kestrel's default transport, but not one that the application has chosen.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.FirstOrDefault(IsDefaultTransport) is not { } transport)
            return;

        // A client that overflows the default backlog of 512 waits seconds for TCP to retry. First, so that the application's value wins.
        var backlog = new ConfigureOptions<SocketTransportOptions>(sockets => sockets.Backlog = 4_096);
        services.Insert(0, ServiceDescriptor.Singleton<IConfigureOptions<SocketTransportOptions>>(backlog));
        services.AddSingleton<ListenerFactory>();
        services[services.IndexOf(transport)] = ServiceDescriptor.Singleton<IConnectionListenerFactory>(provider =>
            provider.GetRequiredService<ListenerFactory>()
        );

        static bool IsDefaultTransport(ServiceDescriptor service) =>
            service.ServiceType == typeof(IConnectionListenerFactory) && service.ImplementationType == typeof(SocketTransportFactory);
    }

    public bool CanBind(EndPoint endpoint) => _sockets.CanBind(endpoint);

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var listener = await _sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        _listeners.Enqueue(listener);
        HasBound = true;
        return new YieldingListener(listener);
    }

    /// <returns>Whether it was still listening.</returns>
    public bool StopListening()
    {
        var wasListening = false;
        for (; _listeners.TryDequeue(out var listener); wasListening = true)
            _ = listener.UnbindAsync().AsTask();
        return wasListening;
    }
}
