namespace PresenceTracker.Storage;

/// <summary>Calls a store with a timeout that holds even if the store blocks or ignores its cancellation token.</summary>
internal static class StoreCall
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    public static Task RunAsync(TimeProvider clock, Func<CancellationToken, Task> call) => RunAsync(clock, async token =>
        {
            await call(token).ConfigureAwait(false);
            return true;
        });

    public static async Task<T> RunAsync<T>(TimeProvider clock, Func<CancellationToken, Task<T>> call, TimeSpan? timeout = null)
    {
        var limit = timeout ?? DefaultTimeout;
        using var deadline = new CancellationTokenSource(limit, clock);
        var token = deadline.Token;
        try
        {
            return await Task.Run(() => call(token), token).WaitAsync(token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (token.IsCancellationRequested)
        {
            throw TimedOut(limit);
        }
    }

    public static TimeoutException TimedOut(TimeSpan limit) => new($"The store did not answer within {limit.TotalSeconds} s.");
}
