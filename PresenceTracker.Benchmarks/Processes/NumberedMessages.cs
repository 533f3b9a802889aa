using PresenceTracker.Messages;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Publishes and reads numbered messages, to detect loss, reordering and gaps.</summary>
internal static class NumberedMessages
{
    public const string Topic = "ticks";

    public static async Task PublishAsync(Tracker tracker, int count, TimeSpan pause)
    {
        for (var i = 0; i < count; i++)
        {
            await tracker.PublishAsync(Topic, "tick", i);
            await Task.Delay(pause);
        }
    }

    /// <returns>The number of messages received, how many were out of order, and the longest gap between two.</returns>
    public static async Task<(int Count, int OutOfOrder, TimeSpan Longest)> ReadAsync(MessageSubscription messages, CancellationToken end)
    {
        var (count, outOfOrder, last, longest, since) = (0, 0, -1, TimeSpan.Zero, Stopwatch.GetTimestamp());
        try
        {
            await foreach (var message in messages.Messages(end))
            {
                var number = message.As<int>();
                if (number <= last)
                    outOfOrder++;

                var gap = Stopwatch.GetElapsedTime(since);
                if (count > 0 && gap > longest)
                    longest = gap;

                (last, since) = (number, Stopwatch.GetTimestamp());
                count++;
            }
        }
        catch (OperationCanceledException) { }

        return (count, outOfOrder, longest);
    }
}
