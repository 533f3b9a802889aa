using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.SignalR.Connections;

/// <summary>
/// Moves this node's clients to other nodes (the drain) in <c>StopApplication</c>, before <c>ApplicationStopping</c> ends the application's
/// workers and makes SignalR close its connections. Signals, systemd, Windows services and IIS all stop a host through that method. The
/// host accepts only a lifetime that derives from its own, so this class reimplements the interface.
/// </summary>
internal sealed class DrainingLifetime(ILogger<ApplicationLifetime> logger) : ApplicationLifetime(logger), IHostApplicationLifetime
{
    /// <summary>Null until the host has started.</summary>
    public Func<Task>? DrainAsync { get; set; }

    public static void AddTo(IServiceCollection services)
    {
        if (services.LastOrDefault(IsDefault) is { } lifetime)
            services[services.IndexOf(lifetime)] = ServiceDescriptor.Singleton<IHostApplicationLifetime, DrainingLifetime>();

        static bool IsDefault(ServiceDescriptor service) =>
            service.ServiceType == typeof(IHostApplicationLifetime) && service.ImplementationType == typeof(ApplicationLifetime);
    }

    // Blocks, because callers rely on ApplicationStopping being canceled when it returns.
    void IHostApplicationLifetime.StopApplication()
    {
        if (!ApplicationStopping.IsCancellationRequested)
            DrainAsync?.Invoke().GetAwaiter().GetResult();
        StopApplication();
    }
}
