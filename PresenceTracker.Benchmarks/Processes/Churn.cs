namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Alternately tracks and untracks presences at a fixed rate, with a limited number of calls in flight.</summary>
internal sealed class Churn
{
    public const int PresenceCount = 10_000;
    private const int InFlightMax = 256;

    private readonly IPresenceStore _store;
    private readonly PresenceKey[] _presences;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task<double> _running;

    private Churn(IPresenceStore store, PresenceKey[] presences, int perSecond)
    {
        _store = store;
        _presences = presences;
        _running = Task.Run(() => RunAsync(perSecond));
    }

    public static Churn Start(IPresenceStore store, PresenceKey[] presences, int perSecond) => new(store, presences, perSecond);

    /// <returns>The achieved rate, in changes per second.</returns>
    public async Task<double> StopAsync()
    {
        await _stop.CancelAsync();
        var rate = await _running;
        _stop.Dispose();
        return rate;
    }

    private async Task<double> RunAsync(int perSecond)
    {
        using var permits = new SemaphoreSlim(InFlightMax);
        var clock = Stopwatch.StartNew();
        var changes = 0;
        while (!_stop.IsCancellationRequested)
        {
            if (changes >= clock.Elapsed.TotalSeconds * perSecond)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(1), CancellationToken.None);
                continue;
            }

            await permits.WaitAsync(CancellationToken.None);
            _ = ChangeAsync(changes++, permits);
        }

        var rate = changes / clock.Elapsed.TotalSeconds;
        for (var i = 0; i < InFlightMax; i++)
        {
            await permits.WaitAsync(CancellationToken.None);
        }

        return rate;
    }

    private async Task ChangeAsync(int number, SemaphoreSlim permits)
    {
        var presence = _presences[number / 2 % _presences.Length];
        await (number % 2 == 0 ? _store.TrackAsync(presence) : _store.UntrackAsync(presence));
        permits.Release();
    }
}
