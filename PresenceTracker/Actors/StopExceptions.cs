namespace PresenceTracker.Actors;

/// <summary>Creates the exceptions that callers get once the node has stopped.</summary>
internal static class StopExceptions
{
    public static Func<TrackerStoppedException> Of(StopCause cause) =>
        cause switch
        {
            StopCause.SettingDiffers(var setting, var expected, var actual, var peer) => () =>
                new ClusterMismatchException(setting, expected, actual, peer),
            StopCause.AddressTaken(var address) => () => new AddressTakenException(address),
            StopCause.Expelled(var address) => () => new RemovedFromClusterException(address),
            _ => throw new InvalidOperationException($"Unknown stop cause {cause.GetType().Name}."),
        };

    public static Func<TrackerStoppedException> ForCrash(IActorRef actor, Exception cause) =>
        () => new TrackerStoppedException($"{actor.Path.Name} crashed: {cause.Message}");

    public static Func<TrackerStoppedException> ForTermination(IActorRef actor) =>
        () => new TrackerStoppedException($"{actor.Path.Name} stopped");
}
