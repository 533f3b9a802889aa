namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Finds out which keys (users) of a friends list or a keys view a client may not watch, so that it can still watch the others.
/// Thread-safe.
/// </summary>
/// <remarks>
/// <para>The application's authorizer only accepts or rejects a list as a whole, so <see cref="KeySearch"/> asks it many times. It bisects
/// the list (<c>Bisection</c>). It checks, one by one, the keys that have no answer yet (<c>Undecided</c>), and then those that an earlier
/// search rejected, in case they are allowed now (<c>Retry</c>). A final check confirms all allowed keys together.</para>
/// <para>A client could overload the authorizer that way. This class therefore makes the calls, and limits their time and rate. Each of the
/// three kinds has its own rate limit (budget), so that none starves another. Unchecked keys stay hidden until a later search.</para>
/// </remarks>
internal sealed class RejectedKeyFinder(ClientSession session)
{
    // Bisecting takes up to two calls per key, so the burst covers two searches of the longest list.
    private const int BisectionBurstPerKey = 4;

    // A multiple of the option CallsPerSecond. With the defaults, that is 200 calls a second, or 5 seconds for KeysMax (1,000) keys.
    private const int UndecidedRateFactor = 10;

    // The connection's rate limiters, one for each KeyBudget. SessionLimits creates them on first use, and locks them.
    private TokenBucket? _bisectionCalls;
    private TokenBucket? _undecidedCalls;
    private TokenBucket? _retryCalls;

    /// <param name="attempt">The access check that needs the answer. It has the result of the previous search, if there was one.</param>
    /// <returns>The rejected and the undecided keys.</returns>
    /// <exception cref="PresenceRefusedException">The list is rejected as a whole.</exception>
    public Task<AuthorizerAnswer> FindAsync(string[] keys, Attempt attempt, CancellationToken cancellationToken)
    {
        var timeLimits = new TimeLimits(session.Registry.Time, attempt.Kind);
        var search = new KeySearch(
            check: group => AskAuthorizerAsync(group, cancellationToken),
            tryTake: budget => timeLimits.HasTimeFor(budget) && TryTakeCall(budget)
        );
        return search.RunAsync(keys, attempt);
    }

    /// <returns>Why the client may not watch all of these keys; null if it may.</returns>
    private async Task<Refusal?> AskAuthorizerAsync(string[] keys, CancellationToken cancellationToken)
    {
        // No key is the cause if the client itself is banned or must authenticate, so that ends the search.
        cancellationToken.ThrowIfCancellationRequested();
        session.Policy.CheckRules(session.Requester, topic: null, key: null)?.Throw();

        // So does an error that is not about access, such as an unavailable database.
        var check = session.Policy.CheckKeysAsync(session.Requester, keys, cancellationToken);
        var refusal = await Refusal.CatchAsync(check).ConfigureAwait(false);
        return refusal is null || DeniesAccess(refusal) ? refusal : throw refusal.ToException();
    }

    private static bool DeniesAccess(Refusal refusal) =>
        refusal.Status is StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden or StatusCodes.Status404NotFound;

    /// <summary>Counts one authorizer call against its rate limit, and returns false at the limit.</summary>
    private bool TryTakeCall(KeyBudget budget)
    {
        var (limits, options) = (session.Limits, session.Registry.Options);
        var bisectionBurst = int.CreateSaturating((long)BisectionBurstPerKey * options.KeysMax);
        return budget switch
        {
            KeyBudget.Bisection => limits.TryTake(ref _bisectionCalls, bisectionBurst, options.CallsPerSecond),
            KeyBudget.Undecided => limits.TryTake(ref _undecidedCalls, options.KeysMax, UndecidedRateFactor * options.CallsPerSecond),
            _ => limits.TryTake(ref _retryCalls, options.CallsBurst, options.CallsPerSecond), // Retry: at the rate of a client's calls.
        };
    }

    /// <summary>The time limits of one search: one for bisection, and one that the single keys of Undecided and Retry share.</summary>
    private sealed class TimeLimits(TimeProvider time, AttemptKind kind)
    {
        // These leave a slow authorizer time for the search's final check, before the access check as a whole times out.
        private static readonly TimeSpan BisectionInCall = TimeSpan.FromSeconds(10);
        private static readonly TimeSpan BisectionInRecheck = TimeSpan.FromSeconds(2);

        // Short, because keys that the client has lost access to are only hidden when the search ends.
        private static readonly TimeSpan SingleKeys = TimeSpan.FromMilliseconds(250);

        private readonly long _bisectionBegan = time.GetTimestamp();
        private long? _singleKeysBegan;

        public bool HasTimeFor(KeyBudget budget)
        {
            if (budget == KeyBudget.Bisection)
                return time.GetElapsedTime(_bisectionBegan) < (kind == AttemptKind.Call ? BisectionInCall : BisectionInRecheck);

            _singleKeysBegan ??= time.GetTimestamp();
            return time.GetElapsedTime(_singleKeysBegan.Value) < SingleKeys;
        }
    }
}
