namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Publishes large messages as fast as the other nodes accept them.</summary>
internal static class Flood
{
    public const string Topic = "flood";
    public const int MessageBytes = 64 * 1024;

    /// <returns>The achieved rate, in messages per second.</returns>
    public static async Task<double> PublishAsync(Tracker tracker, TimeSpan duration)
    {
        var json = new byte[MessageBytes];
        json.AsSpan().Fill((byte)'1');
        var clock = Stopwatch.StartNew();
        var published = 0;
        for (; clock.Elapsed < duration; published++)
        {
            await tracker.PublishAsync(Topic, "long", (ReadOnlyMemory<byte>)json);
        }

        return published / clock.Elapsed.TotalSeconds;
    }
}
