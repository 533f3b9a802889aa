using System.Collections.Immutable;

namespace PresenceTracker.Benchmarks.Scenarios;

internal static class ScenarioCatalog
{
    public const string ComparedByDefault = "track,memory,sync,hub,cursors,mass-login,start";

    private const int Kills = 30;
    private const int FewKills = 5;

    // Releases up to 0.3 identified these benchmarks by number.
    private static readonly Dictionary<string, string> Aliases = new(StringComparer.OrdinalIgnoreCase)
    {
        ["W1"] = "track",
        ["W2"] = "list",
        ["W3"] = "lookup",
        ["W4"] = "memory",
        ["W5"] = "latency",
        ["W6"] = "sustained",
        ["W7"] = "merge",
        ["W8"] = "sync",
        ["W9"] = "detection",
        ["W10"] = "traffic",
        ["W14"] = "backplane",
        ["W15"] = "flood",
        ["W16"] = "delivery",
        ["W17"] = "fan-out",
        ["W18"] = "mass-join",
        ["W19"] = "reconnect",
        ["W20"] = "bulk",
    };

    public static string ResolveAlias(string name) => Aliases.GetValueOrDefault(name, name);

    /// <param name="isLong">Whether to run the full number of repetitions.</param>
    /// <param name="isBrief">Whether this is one of the many runs of a comparison with another commit.</param>
    /// <param name="withPeers">Whether to measure the slow alternatives too.</param>
    /// <param name="presences">The size of the list in <see cref="RestartScenario"/>.</param>
    /// <param name="configured">The benchmarks that are configured from the command line.</param>
    public static ImmutableArray<Scenario> All(bool isLong, bool isBrief, bool withPeers, int presences, Scenario[] configured) =>
        [
            new TrackScenario(withPeers, isBrief),
            new ListScenario(withPeers),
            new LookUpScenario(),
            new LeaseEndScenario(),
            new MemoryScenario(),
            new PropagationScenario(),
            new SustainedScenario(),
            new MergeScenario(),
            new JoinScenario(isBrief),
            new RestartScenario(presences),
            new KillScenario(isLong ? Kills : FewKills),
            new TrafficScenario(),
            new DeathScenario(),
            new ReturnScenario(),
            new LeakScenario(),
            new BackplaneScenario(),
            new FloodScenario(),
            new LostServerScenario(),
            new SubscriptionsScenario(),
            new HubScenario(withPeers, isBrief),
            new RoomsScenario(),
            new CursorsScenario(withPeers, isBrief),
            new OrdinaryLoadScenario(withPeers),
            new MassLoginScenario(),
            new RedisTransportScenario(),
            new ViewsScenario(),
            new SearchScenario(),
            new MemberListsScenario(),
            new FanOutScenario(),
            new StartScenario(isBrief),
            new MassJoinScenario(),
            new ManyRoomsScenario(),
            new ReconnectScenario(),
            .. configured,
            new BulkScenario(),
            new StoreWriteScenario(),
            new StoreStartScenario(),
        ];
}
