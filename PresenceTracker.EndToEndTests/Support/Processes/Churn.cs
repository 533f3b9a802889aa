namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>
/// Makes changes at a steady rate. Most are updates, and tracks balance untracks, so the number of presences stays constant.
/// </summary>
internal sealed class Churn : IAsyncDisposable
{
    public const int Keys = 2_000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(10);

    private readonly CancellationTokenSource _stop = new();
    private readonly Task<NodeReply.Churned> _running;

    public Churn(Tracker tracker, string[] topics, string keyPrefix, int changesPerSecond) =>
        _running = Task.Run(() => RunAsync(changesPerSecond, change => ChangeAsync(tracker, topics, keyPrefix, change)));

    public Task<NodeReply.Churned> StopAsync()
    {
        _stop.Cancel();
        return _running;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    private async Task<NodeReply.Churned> RunAsync(int changesPerSecond, Func<int, Task> changeAsync)
    {
        using var timer = new PeriodicTimer(TickInterval);
        var began = Stopwatch.GetTimestamp();
        var changes = 0;
        while (!_stop.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            // Derive the count from the elapsed time, so that a late tick catches up.
            var due = (int)(Stopwatch.GetElapsedTime(began).TotalSeconds * changesPerSecond);
            List<Task> pending = [];
            for (; changes < due; changes++)
            {
                pending.Add(changeAsync(changes));
            }

            await Task.WhenAll(pending);
        }

        return new NodeReply.Churned(changes, Stopwatch.GetElapsedTime(began));
    }

    private static Task ChangeAsync(Tracker tracker, string[] topics, string keyPrefix, int change)
    {
        var number = change % Keys;
        var round = change / Keys;
        var topic = topics[number % topics.Length];
        var key = $"{keyPrefix}-{number}";

        // Each key is tracked, updated three times and untracked. The keys are at different stages of that cycle.
        return ((round + number) % 5) switch
        {
            4 => tracker.UntrackAsync(topic, key, NodeCommands.Owner),
            _ => tracker.TrackOrUpdateAsync(topic, key, NodeCommands.Owner, new { change }),
        };
    }
}
