using Akka.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>
/// The overrides behind <see cref="PresenceTrackerOptions.InMemory"/>: no remoting, and defaults for all network settings.
/// </summary>
internal static class InMemoryConfig
{
    public static Config Over(Config config)
    {
        var overrides = new ConfigBuilder().Set(ClusterMembership.Provider, "local").Set(PresenceConfig.EnableTls, "off");
        foreach (var setting in ReferenceSetting.All.Where(IsNetworkSetting))
        {
            overrides.Set($"presence.{setting.Key}", PresenceConfig.Reference.GetValue($"presence.{setting.Key}"));
        }

        return overrides.Build().WithFallback(config);
    }

    private static bool IsNetworkSetting(ReferenceSetting setting) =>
        setting.Key is "seeds" or "wait-for-peers" or "token" or "previous-token" or "allow-nodes-without-token" or "membership.kind"
        || setting.Key.Split('.')[0] is "discovery" or "tls" or "cluster";
}
