using System.Collections.Concurrent;
using Akka.Event;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Hosting;

/// <summary>
/// Warns if a process runs two trackers by mistake: one in an actor system that the application created but did not register as a service,
/// and one that the .NET host therefore started itself (hosted). Unless they form one cluster, each lists only some of the users.
/// </summary>
/// <remarks>This is not an error, because the two may belong to different applications in one process, as in a test run.</remarks>
internal static class SeparateTrackers
{
    private static readonly ConcurrentDictionary<ActorSystem, Entry> Running = new();

    public static void Add(ActorSystem system, Tracker tracker, bool isHosted)
    {
        var added = new Entry(system, tracker, isHosted);
        Running[system] = added;
        system.RegisterOnTermination(() => Remove(system));
        foreach (var other in Running.Values)
        {
            if (other.IsHosted != isHosted && other.Tracker.Settings.ClusterName == tracker.Settings.ClusterName)
            {
                _ = WarnIfSeparateAsync(added, other);
            }
        }
    }

    /// <summary>Forgets an actor system that has stopped, or whose tracker the host uses.</summary>
    public static void Remove(ActorSystem system) => Running.TryRemove(system, out _);

    private static async Task WarnIfSeparateAsync(Entry added, Entry other)
    {
        await Task.WhenAll(added.Tracker.Ready, other.Tracker.Ready).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (added.IsRunning && other.IsRunning && !added.Nodes.Intersect(other.Nodes).Any())
        {
            var log = Logging.GetLogger(added.System, typeof(PresenceTrackerExtension)).AsLogger();
            log.SeparateTrackers((added.IsHosted ? other : added).System.Name);
        }
    }

    private sealed record Entry(ActorSystem System, Tracker Tracker, bool IsHosted)
    {
        public bool IsRunning => Running.ContainsKey(System) && !Tracker.Lifecycle.Terminated.IsCompleted;

        public IEnumerable<NodeId> Nodes => Tracker.Nodes.Select(status => status.Node);
    }
}
