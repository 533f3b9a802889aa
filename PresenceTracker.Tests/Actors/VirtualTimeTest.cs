using PresenceTracker.Transport;

namespace PresenceTracker.Tests.Actors;

/// <summary>
/// A node on a clock that stands still until the test moves it. What actors say to each other takes no time on it, so a test
/// lets them finish (<see cref="SettleAsync"/>) before it moves the clock or says that something did not happen.
/// </summary>
public abstract class VirtualTimeTest : VirtualClockTest
{
    protected const string Room = "room:1";

    private readonly Owner _nobody = Owner.Connection("nobody");

    // With the default cluster name, a hosted node of a concurrent test would cause the warning about two trackers in one process.
    protected VirtualTimeTest(string hocon = "")
        : base($"presence.cluster-name = virtual-time, presence.shards = 1, presence.leave-grace = 3 s\n{hocon}") =>
        Tracker = PresenceTrackerExtension.For(Sys).Tracker;

    internal Tracker Tracker { get; }

    /// <summary>The supervisor of the node's actors.</summary>
    internal ActorSelection Node => Sys.ActorSelection($"{ActorPaths.Root}");

    internal async Task<IActorRef> ActorAsync(string name)
    {
        await Tracker.Ready.InTime();
        return await Sys.ActorSelection($"{ActorPaths.Root}/{name}").ResolveOne(Expect.WaitTimeout);
    }

    /// <summary>Has the shard find all of this in its mailbox together.</summary>
    internal async Task<T> AskTogetherAsync<T>(Func<Task<T>> ask)
    {
        var shard = (IInternalActorRef)await ActorAsync("shard-0");
        shard.Suspend();
        var asked = ask();
        shard.Resume();
        return await asked.InTime();
    }

    /// <summary>Crashes a shard so often that it stays down.</summary>
    internal async Task TakeDownAsync(string shard = "shard-0")
    {
        var actor = await ActorAsync(shard);
        for (var crash = 0; crash < 3; crash++)
        {
            await SettleAsync();
            actor.Tell(Crash.Delivery);
        }
    }

    /// <summary>Moves the clock once all actors have done what there was to do, and lets them do what is due then.</summary>
    internal async Task AdvanceAsync(TimeSpan time)
    {
        await SettleAsync();
        Clock.Advance(time);
        await SettleAsync();
    }

    /// <summary>
    /// A question goes from the caller to the owner watch and one to the shard, and each is answered behind all that was under way; the
    /// second time, behind what that led to.
    /// </summary>
    internal async Task SettleAsync()
    {
        for (var i = 0; i < 3; i++)
        {
            await Tracker.UntrackAsync(_nobody).InTime();
            await Tracker.UntrackAsync(Room, "nobody", _nobody).InTime();
        }
    }
}
