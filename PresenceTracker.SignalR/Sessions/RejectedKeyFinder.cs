using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Finds the keys of one connection's friends list that the authorizer rejects. The authorizer decides on whole lists, so a rejected list
/// is bisected. These extra calls are rate-limited. Thread-safe.
/// </summary>
internal sealed class RejectedKeyFinder(ClientSession session)
{
    // Bisecting takes up to two calls per key, so the burst covers two searches of the longest list.
    private const int SearchCallsPerKey = 4;

    private static readonly Refusal TooManyChecks = new(PresenceErrorCode.RateLimited, "Too many keys were rejected. Try again later.");

    private TokenBucket? _searchCalls;

    // A separate budget, so that a client's periodic retries cannot keep it from changing its list.
    private TokenBucket? _retryCalls;

    // The epoch and the findings of an interrupted search. Otherwise each retry would spend its budget and its time on the same keys.
    private Tuple<int, ImmutableDictionary<string, Refusal>>? _partialResult;

    /// <param name="previous">The last result. Its keys are checked one by one, and stay rejected if the budget runs out.</param>
    /// <exception cref="PresenceRefusedException">The list is rejected as a whole.</exception>
    public async Task<ImmutableDictionary<string, Refusal>> FindAsync(
        string[] keys,
        ImmutableDictionary<string, Refusal> previous,
        CancellationToken cancellationToken
    )
    {
        var rejected = ImmutableDictionary.CreateBuilder<string, Refusal>();
        var epoch = session.Driver.Core.Epoch;
        var partialResult =
            Interlocked.Exchange(ref _partialResult, null) is var (foundIn, found) && foundIn == epoch ? found : previous.Clear();
        if (keys.Length == 0 || await CheckAsync(keys, cancellationToken) is null)
            return rejected.ToImmutable();

        foreach (var key in keys.Where(partialResult.ContainsKey))
            rejected[key] = partialResult[key];
        try
        {
            await BisectAsync([.. keys.Where(key => !previous.ContainsKey(key) && !rejected.ContainsKey(key))]);
        }
        catch
        {
            Volatile.Write(ref _partialResult, new(epoch, rejected.ToImmutable()));
            throw;
        }

        // In random order, so that every key is retried eventually.
        foreach (var key in keys.Where(previous.ContainsKey).Shuffle())
        {
            var mayRetry = TryTake(ref _retryCalls, session.Registry.Options.CallsBurst);
            if ((mayRetry ? await CheckAsync([key], cancellationToken) : previous[key]) is { } reason)
                rejected[key] = reason;
        }

        // An authorizer may reject a combination of keys, or a number of them, that it allows separately.
        string[] allowed = [.. keys.Where(key => !rejected.ContainsKey(key))];
        if (allowed.Length > 0)
            (await CheckAsync(allowed, cancellationToken))?.Throw();
        return rejected.ToImmutable();

        async Task BisectAsync(string[] group)
        {
            if (group.Length == 0)
                return;
            if (!TryTake(ref _searchCalls, (long)SearchCallsPerKey * session.Registry.Options.KeysMax))
                throw TooManyChecks.ToException();
            if (await CheckAsync(group, cancellationToken) is not { } reason)
                return;

            if (group is [var key])
            {
                rejected[key] = reason;
                return;
            }

            await BisectAsync(group[..(group.Length / 2)]);
            await BisectAsync(group[(group.Length / 2)..]);
        }
    }

    /// <summary>Throws for an error that is not about access, such as an unavailable database, because no key is its cause.</summary>
    private async Task<Refusal?> CheckAsync(string[] keys, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        session.Policy.CheckRules(session.Requester, topic: null, key: null)?.Throw();
        var refusal = await Refusal.CatchAsync(session.Policy.CheckKeysAsync(session.Requester, keys, cancellationToken));
        return
            refusal?.Status is null or StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden or StatusCodes.Status404NotFound
            ? refusal
            : throw refusal.ToException();
    }

    private bool TryTake(ref TokenBucket? calls, long burst) =>
        session.Limits.TryTake(ref calls, int.CreateSaturating(burst), session.Registry.Options.CallsPerSecond);
}
