using System.Collections.Immutable;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>
/// Finds the keys (users) to omit from a client's watch list because the authorizer rejects them. The authorizer decides on whole lists, so
/// a rejected list is bisected. Keys for which the budget of calls does not suffice are omitted as undecided, until a later search.
/// </summary>
/// <param name="check">Asks the authorizer. Returns null if it allows all of the keys.</param>
/// <param name="tryTake">Takes one authorizer call from a budget; false if it is used up.</param>
internal sealed class KeySearch(Func<string[], Task<Refusal?>> check, Func<KeyBudget, bool> tryTake)
{
    private static readonly Refusal NotChecked = new(
        PresenceErrorCode.RateLimited,
        "Too many keys were rejected. The server checks this key later."
    );

    private readonly ImmutableDictionary<string, Refusal>.Builder _omitted = ImmutableDictionary.CreateBuilder<string, Refusal>();

    // Both are in the order of their next checks, so that repeated interruptions cannot starve a key.
    private readonly Queue<string> _undecided = [];
    private readonly Queue<string> _rejected = [];

    /// <param name="attempt">
    /// The previous result, and the reason for this search. A call: the client sent a list, and rejected keys are retried last. A recheck:
    /// access may have changed, so rejected keys are undecided again. A continuation: only undecided keys are checked.
    /// </param>
    /// <exception cref="PresenceRefusedException">The list is rejected as a whole.</exception>
    public async Task<AuthorizerAnswer> RunAsync(string[] keys, Attempt attempt)
    {
        if (attempt.Kind != AttemptKind.Continuation && (keys.Length == 0 || await check(keys).ConfigureAwait(false) is null))
            return AuthorizerAnswer.Empty;

        var previous = attempt.Before?.Spec.Topic == attempt.Change.Next!.Topic ? attempt.Answer : AuthorizerAnswer.Empty;
        var stillOmitted = keys.Where(previous.Omitted.ContainsKey).ToHashSet();
        if (!attempt.IsRecheck)
            Keep(previous.Rejected, _rejected);
        var retries = attempt.Call is null ? 0 : _rejected.Count;
        if (attempt.Kind != AttemptKind.Continuation)
            await BisectAsync([.. keys.Except(stillOmitted)]).ConfigureAwait(false);
        Keep(previous.Undecided, _undecided);
        if (attempt.IsRecheck)
            Keep(previous.Rejected, _undecided);

        while (_undecided.Count > 0 && tryTake(KeyBudget.Undecided))
            await DecideAsync(_undecided.Dequeue()).ConfigureAwait(false);
        for (; retries > 0 && tryTake(KeyBudget.Retry); retries--)
            await DecideAsync(_rejected.Dequeue()).ConfigureAwait(false);

        // An authorizer may reject a combination of keys, or a number of them, that it allows separately.
        string[] allowed = [.. keys.Where(key => !_omitted.ContainsKey(key))];
        if (allowed.Length > 0 && (attempt.Kind != AttemptKind.Continuation || _omitted.Count < previous.Omitted.Count))
            (await check(allowed).ConfigureAwait(false))?.Throw();
        return new()
        {
            Omitted = _omitted.ToImmutable(),
            Undecided = [.. _undecided],
            Rejected = [.. _rejected],
        };

        // Keeps these keys omitted for their previous reason, if they are still in the list, and appends them to the queue.
        void Keep(string[] earlier, Queue<string> queue)
        {
            foreach (var key in earlier.Where(stillOmitted.Contains))
                Omit(key, previous.Omitted[key], queue);
        }
    }

    private async Task BisectAsync(string[] group)
    {
        if (group.Length == 0)
            return;

        if (!tryTake(KeyBudget.Bisection))
        {
            Array.ForEach(group, key => Omit(key, NotChecked, _undecided));
        }
        else if (group is [var only])
        {
            await DecideAsync(only).ConfigureAwait(false);
        }
        else if (await check(group).ConfigureAwait(false) is not null)
        {
            await BisectAsync(group[..(group.Length / 2)]).ConfigureAwait(false);
            await BisectAsync(group[(group.Length / 2)..]).ConfigureAwait(false);
        }
    }

    private async Task DecideAsync(string key)
    {
        if (await check([key]).ConfigureAwait(false) is { } reason)
            Omit(key, reason, _rejected);
        else
            _omitted.Remove(key);
    }

    private void Omit(string key, Refusal reason, Queue<string> queue)
    {
        _omitted[key] = reason;
        queue.Enqueue(key);
    }
}

/// <summary>The budgets of a <see cref="KeySearch"/>. They are separate, so that no kind of call can starve another.</summary>
internal enum KeyBudget
{
    /// <summary>Bisects the keys that are new in the list, or were allowed until now.</summary>
    Bisection,

    /// <summary>Checks single keys that have no answer yet, or an outdated one.</summary>
    Undecided,

    /// <summary>Checks rejected keys again, because the client has sent its list again.</summary>
    Retry,
}
