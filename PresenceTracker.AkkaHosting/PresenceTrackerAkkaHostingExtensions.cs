using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using PresenceTracker;
using PresenceTracker.AkkaHosting;
using PresenceTracker.Configuration;
using PresenceTracker.Gateway;
using PresenceTracker.Hosting;

namespace Akka.Hosting;

/// <summary>Adds presence to an actor system that Akka.Hosting starts.</summary>
public static class PresenceTrackerAkkaHostingExtensions
{
    // Differs from "presence", the name in AddHealthChecks().AddPresenceTracker(), because an application may register both.
    private const string CheckName = "akka.presence";

    private static readonly string[] CheckTags = ["akka", "ready", "presence"];

    /// <summary>
    /// Starts the tracker with the actor system. The tracker connects to other nodes if the system has remoting, and follows Akka.Cluster
    /// membership if the system is a cluster member.
    /// </summary>
    /// <remarks>
    /// <para>Inject <c>IRequiredActor&lt;Tracker&gt;</c> to get an actor that accepts every <see cref="TrackerMessage"/>. To inject
    /// <see cref="Tracker"/> itself, also call <c>services.AddPresenceTracker()</c> or <c>AddSignalR().AddPresence()</c>, before or after
    /// <c>AddAkka</c>. This method cannot register services, because Akka.Hosting calls it after the container is built.</para>
    /// <para>Adds the health check <c>akka.presence</c> with the tags <c>akka</c>, <c>ready</c> and <c>presence</c>. It reports
    /// <see cref="Tracker.IsReady"/>, a failing store, and any nodes that Akka.Remote has quarantined.</para>
    /// <para>If a setting is invalid, starting the host throws
    /// <see cref="PresenceTracker.Configuration.PresenceConfigurationException"/>.</para>
    /// </remarks>
    public static AkkaConfigurationBuilder WithPresenceTracker(
        this AkkaConfigurationBuilder builder,
        Action<PresenceOptions>? configure = null
    )
    {
        var options = new PresenceOptions();
        configure?.Invoke(options);
        if (options.JsonSerializerOptions is { } json)
            builder.AddSetup(new PresenceJsonSetup(json));
        if (options.Store is { } store)
            builder.AddSetup(new TrackerStoreSetup(store));
        return builder.WithPresenceTracker(options.ToConfig());
    }

    /// <param name="section">
    /// The configuration section, such as <c>builder.Configuration.GetSection("Presence")</c>. Names can be in kebab case or Pascal case,
    /// and lists can be comma-separated: <c>"Seeds": "10.0.0.4:4053, 10.0.0.5:4053"</c>.
    /// </param>
    /// <inheritdoc cref="WithPresenceTracker(AkkaConfigurationBuilder, Action{PresenceOptions}?)"/>
    public static AkkaConfigurationBuilder WithPresenceTracker(this AkkaConfigurationBuilder builder, IConfiguration section) =>
        builder.WithPresenceTracker(PresenceConfig.FromSection(section));

    private static AkkaConfigurationBuilder WithPresenceTracker(this AkkaConfigurationBuilder builder, Config hocon) =>
        builder
            .AddHocon(hocon, HoconAddMode.Prepend)
            .WithReceptionistRole(hocon)
            .WithExtension<RegisteredTrackerProvider>()
            .WithHealthCheck(
                CheckName,
                (system, _, _) =>
                    Task.FromResult(PresenceHealthCheck.Check(PresenceTrackerExtension.For(system).Tracker, HealthStatus.Unhealthy)),
                tags: CheckTags
            );

    // Directs clients only to members that run a tracker. The role must be in the system's initial configuration, and must override the
    // empty one that WithClustering sets.
    private static AkkaConfigurationBuilder WithReceptionistRole(this AkkaConfigurationBuilder builder, Config hocon)
    {
        var hasGateway = PlainText.Flag(hocon.GetString("presence.cluster.gateway", "")) == true;
        return
            hasGateway
            && hocon.GetString("presence.cluster.role", "") is { Length: > 0 } role
            && builder.Configuration.Value.GetString(PresenceConfig.ReceptionistRole, "").Length == 0
            ? builder.AddHocon(new ConfigBuilder().Set(PresenceConfig.ReceptionistRole, role).Build(), HoconAddMode.Prepend)
            : builder;
    }
}
