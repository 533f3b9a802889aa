using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Server.Circuits;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using PresenceTracker;
using PresenceTracker.Blazor;
using PresenceTracker.Blazor.Client;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Hubs.Admission;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Startup;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds presence to Blazor Server.</summary>
public static class PresenceServerSideBlazorBuilderExtensions
{
    /// <summary>
    /// Adds <see cref="CircuitPresence"/> and the services for the presence components. Also adds a node that reads the
    /// <c>Presence</c> configuration section, unless you have already registered a <see cref="Tracker"/>. To set the node's options in
    /// code, call <c>AddPresenceTracker</c>.
    /// </summary>
    public static IServerSideBlazorBuilder AddPresence(this IServerSideBlazorBuilder builder)
    {
        builder.Services.AddPresenceTrackerIfMissing();
        PresenceUserIdProvider.AddTo(builder.Services);
        builder.Services.Configure<PresenceEndpoints>(endpoints => endpoints.HasUsersOutsideHubs = true);

        // Our handler records each circuit's last sign of life.
        HubAdmission.ReplaceDefaultHandler(builder.Services);

        SessionRegistry.AddTo(builder.Services);
        HubAdmission.AddTo(builder.Services);
        ConnectionAuthentication.AddTo(builder.Services);
        ScriptCaching.AddTo(builder.Services);
        TraceRedaction.AddTo(builder.Services);
        builder.Services.TryAddScoped<CircuitEvents>();
        builder.Services.TryAddScoped<CircuitClient>();
        builder.Services.Replace(ServiceDescriptor.Singleton(new PresenceViewSource.Registration(typeof(CircuitViewSource))));
        builder.Services.Replace(
            ServiceDescriptor.Scoped(services => new PageConnection(() => CreateClient(services)) { IsInProcess = true })
        );
        builder.Services.TryAddSingleton<ServerPrerenderedData.Cache>();
        builder.Services.Replace(ServiceDescriptor.Scoped<PrerenderedData>(CreatePrerenderedData));
        builder.Services.TryAddScoped(services => new PausedTopics(
            services.GetService<PersistentComponentState>(),
            RenderMode.InteractiveServer
        ));
        builder.Services.TryAddSingleton<PagesLoading>();
        builder.Services.TryAddScoped(services => new CircuitPresence(
            services.GetRequiredService<Tracker>(),
            services.GetRequiredService<PagesLoading>(),
            services.GetRequiredService<CircuitClient>(),
            services.GetRequiredService<ILogger<CircuitPresence>>()
        ));
        builder.Services.TryAddEnumerable(ServiceDescriptor.Scoped<CircuitHandler, PresenceCircuitHandler>());
        return builder;
    }

    /// <summary>
    /// Puts the presences of prerendered components into the page, so that they are not empty while WebAssembly connects to the hub.
    /// </summary>
    /// <remarks>
    /// Anyone who can open the page gets the keys and whole metas, up to about 256 KB. The hub's middleware, endpoint authorization and
    /// filters do not apply to them.
    /// </remarks>
    public static IServerSideBlazorBuilder PersistPrerenderedPresences(this IServerSideBlazorBuilder builder)
    {
        builder.Services.TryAddSingleton<ServerPrerenderedData.BrowserConsent>();
        return builder;
    }

    private static ServerPrerenderedData CreatePrerenderedData(IServiceProvider services) =>
        new(
            services.GetService<PersistentComponentState>(),
            services.GetRequiredService<ServerPrerenderedData.Cache>(),
            services.GetService<ServerPrerenderedData.BrowserConsent>(),
            setsNames: services.GetRequiredService<SessionRegistry>().Options.Profile.Name is not null
        );

    private static PresenceHubClient CreateClient(IServiceProvider services)
    {
        var tracker = services.GetRequiredService<Tracker>();
        var options = new PresenceHubClientOptions { JsonSerializerOptions = tracker.JsonSerializerOptions };
        var transport = ActivatorUtilities.CreateInstance<CircuitTransport>(services);
        var client = new PresenceHubClient(transport, options, tracker.SystemClock, Random.Shared);
        client.HandlerFailed += error => tracker.Background.ReportFailure(nameof(PresenceHubClient), error);
        services.GetRequiredService<CircuitPresence>().HubClient = client;
        return client;
    }
}
