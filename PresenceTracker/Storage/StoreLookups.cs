namespace PresenceTracker.Storage;

/// <summary>
/// Reads last-seen times from the store, a few lookups at a time and in the order of their arrival. A lookup waits for as long as the store
/// keeps answering others. Thread-safe.
/// </summary>
internal sealed class StoreLookups(ITrackerStore store, TimeProvider clock, StoreHealth health)
{
    private const int KeysPerRead = 1_000;
    private const int ClientLookupsMax = 10_000;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(5);

    // With the read itself, this stays below the 35 s for which our clients wait for a reply.
    private static readonly TimeSpan ClientWaitMax = TimeSpan.FromSeconds(20);

    // Clients cause lookups, and must not use up the database's connections.
    private readonly SemaphoreSlim _readers = new(4);

    // Canceled and replaced when a read times out, so that the waiting lookups do not each wait for a timeout of their own.
    private CancellationTokenSource _stall = new();
    private int _clientLookups;

    /// <summary>Returns the stored times in UTC ticks. It omits those that the store fails to read.</summary>
    /// <param name="isForClient">Whether to throw, so that the client retries, if the store is too busy or too slow.</param>
    /// <exception cref="StoreBusyException">Only for a client.</exception>
    public async Task<Dictionary<string, long>> LookUpAsync(List<string> keys, bool isForClient, CancellationToken cancellationToken)
    {
        Dictionary<string, long> found = new(StringComparer.Ordinal);
        if (keys.Count == 0)
            return found;

        using var deadline = new CancellationTokenSource(isForClient ? ClientWaitMax : Timeout.InfiniteTimeSpan, clock);
        var stall = Volatile.Read(ref _stall);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, deadline.Token, stall.Token);
        try
        {
            if (isForClient && Interlocked.Increment(ref _clientLookups) > ClientLookupsMax)
                throw new StoreBusyException();

            foreach (var batch in keys.Chunk(KeysPerRead))
            {
                await _readers.WaitAsync(waiting.Token).ConfigureAwait(false);
                await ReadAsync(batch, found, stall).WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        catch (Exception error) when (!cancellationToken.IsCancellationRequested)
        {
            var isBusy = error is StoreBusyException or OperationCanceledException;
            health.LookupFailed(isBusy ? new StoreBusyException() : error);
            if (isForClient && (isBusy || error is TimeoutException))
                throw new StoreBusyException();
        }
        finally
        {
            if (isForClient)
                Interlocked.Decrement(ref _clientLookups);
        }

        return found;
    }

    // Releases the place in _readers that the caller acquired, but only when the read has ended, even if the caller stopped waiting.
    private async Task ReadAsync(string[] keys, Dictionary<string, long> found, CancellationTokenSource stall)
    {
        try
        {
            stall.Token.ThrowIfCancellationRequested();
            var reading = StoreCall.RunAsync(clock, token => store.ReadLastSeenAsync(keys, token), ReadTimeout);
            foreach (var row in await reading.ConfigureAwait(false))
                found[row.Key] = StoredRows.Validated(row).At;
        }
        catch (TimeoutException)
        {
            Interlocked.CompareExchange(ref _stall, new CancellationTokenSource(), stall);
            await stall.CancelAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            _readers.Release();
        }
    }
}

/// <summary>Tells a client to repeat a lookup. It is the same for all keys, so it reveals nothing about them.</summary>
internal sealed class StoreBusyException() : PresenceException("The store is too busy to look up last-seen times. Try again later.")
{
    private protected override PresenceErrorCode DefaultCode => PresenceErrorCode.Overloaded;
}
