using System.Collections.Immutable;

namespace PresenceTracker.Benchmarks.Scenarios;

internal static class ScenarioCatalog
{
    public const string ComparedByDefault = "track,memory,sync,hub,cursors,mass-login,start";

    private const int Kills = 30;
    private const int FewKills = 5;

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
            new RoomStatesScenario(),
            new RoomUpdatesScenario(),
            new LobbiesScenario(),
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
