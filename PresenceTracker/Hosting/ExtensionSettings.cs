using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using PresenceTracker.Configuration;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Hosting;

/// <summary>Reads the tracker's settings from an actor system, and checks that they suit that system.</summary>
internal static class ExtensionSettings
{
    /// <param name="inCode">Provides the settings that HOCON cannot express.</param>
    /// <exception cref="PresenceConfigurationException">One or more settings are invalid.</exception>
    public static PresenceSettings Read(ExtendedActorSystem system, PresenceSettings? inCode)
    {
        List<ConfigurationFault> faults = [];
        var config = DesignTime.IsActive ? InMemoryConfig.Over(system.Settings.Config) : system.Settings.Config;
        var settings = PresenceSettings.Read(
            config,
            faults,
            system.Name,
            system.HasCluster(),
            inCode?.DiscoveryCallback,
            inCode?.Transport
        );
        if (!system.HasRemoting())
        {
            foreach (var (key, value) in settings.DiscoverySettings())
                faults.Add(key, value, "no value, unless akka.actor.provider is remote or cluster");
        }
        else if (system.Provider.DefaultAddress.Host is { } host)
        {
            if (!NodeAddress.CanBeDialled(host))
                faults.Add(PresenceConfig.PublicHost, host, NodeAddress.HostForm);
            Contradictions.CheckAdvertisedHost(host, settings, faults);
        }

        // Fail instead of silently running without the configured TLS.
        var hasTls = settings.IsAkkaTlsEnabled && system.Settings.Setup.Get<DotNettySslSetup>().HasValue;
        if (settings.TlsCertificate is { } certificate && !hasTls)
        {
            const string allowed =
                $"no value, unless the actor system was created with {nameof(PresenceConfig)}.{nameof(PresenceConfig.TlsFor)}";
            faults.Add("presence.tls.certificate", certificate, allowed);
        }

        return faults.Count == 0 ? settings : throw new PresenceConfigurationException([.. faults]);
    }

    /// <summary>Logs the settings that are valid, but probably not intended.</summary>
    public static void LogAdvice(ExtendedActorSystem system, PresenceSettings settings)
    {
        var log = Logging.GetLogger(system, typeof(PresenceTrackerExtension)).AsLogger();
        if (system.HasCluster() && !settings.IsInAkkaCluster && settings.DiscoverySettings().IsEmpty)
        {
            log.NoPeersConfigured();
        }

        // Only a warning, because a client that can reach all members may still work.
        if (
            settings is { ClusterGateway: true, ClusterRole.Length: > 0 }
            && system.Settings.Config.GetString(PresenceConfig.ReceptionistRole, "") != settings.ClusterRole
        )
        {
            log.ReceptionistRoleMissing(PresenceConfig.ReceptionistLine(settings.ClusterRole));
        }

        // These settings accept any text, so the quotes pass validation. Nodes with and without them would reject each other.
        foreach (var key in (string[])["presence.cluster-name", "presence.token", "presence.previous-token"])
        {
            if (system.Settings.Config.GetString(key, "") is ['\'', .., '\''])
            {
                log.SingleQuotesInSetting(key);
            }
        }

        if (PresenceConfig.DifferencesFrom(system.Settings.Config) is { IsEmpty: false } differences)
        {
            log.AkkaSettingsDiffer(string.Join("; ", differences));
        }
    }
}
