using System.Globalization;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Presences;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>
/// Measures replication latency with presences whose key is a timestamp. All processes on a machine share the Stopwatch clock.
/// </summary>
internal static class TimestampedPresences
{
    private const string Topic = "beats";

    public static async Task TrackAsync(Tracker tracker, int count, TimeSpan pause)
    {
        for (var i = 0; i < count; i++)
        {
            var key = Stopwatch.GetTimestamp().ToString(CultureInfo.InvariantCulture);
            await tracker.TrackAsync(Topic, key, Owner.Connection(key), Meta.Empty, TimeSpan.Zero);
            await Task.Delay(pause);
        }
    }

    /// <returns>The time that each presence took to reach a subscriber on this node.</returns>
    public static async Task<Times> ReceiveAsync(Tracker tracker, int count, Func<Task> send)
    {
        List<double> times = [];
        await using var subscription = await tracker.SubscribeAsync(Topic);
        var sent = send();
        await foreach (var diff in subscription.Diffs())
        {
            var now = Stopwatch.GetTimestamp();
            times.AddRange(diff.Joins.Select(presence => Milliseconds(presence.Key, now)));
            if (times.Count >= count)
            {
                break;
            }
        }

        await sent;
        return new Times(times);
    }

    public static double Milliseconds(string sentAt, long now) =>
        Stopwatch.GetElapsedTime(long.Parse(sentAt, CultureInfo.InvariantCulture), now).TotalMilliseconds;
}
