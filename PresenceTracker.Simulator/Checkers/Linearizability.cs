namespace PresenceTracker.Simulator.Checkers;

/// <summary>One call in the history of an object whose calls read its state and replace it.</summary>
/// <param name="Returned">Null if the caller never learned the outcome. The call may then have taken effect, at any later time.</param>
/// <param name="Steps">What the call may have done. A call that has returned has one step.</param>
internal sealed record HistoryCall<TState>(
    MonotonicTime Began,
    MonotonicTime? Returned,
    ImmutableArray<(TState Before, TState After)> Steps
);

/// <summary>Searches for an order of calls in which each sees the result of the one before, and that agrees with real time.</summary>
/// <remarks>
/// This is the search of Wing and Gong, "Testing and Verifying Concurrent Objects" (1993), with the cache of visited configurations of
/// Lowe, "Testing for Linearizability" (2017).
/// </remarks>
internal static class Linearizability
{
    /// <param name="calls">At most 128.</param>
    /// <returns>Null if there is such an order. Otherwise a description of the longest order that was found.</returns>
    public static string? FindViolation<TState>(IReadOnlyList<HistoryCall<TState>> calls, TState initial)
        where TState : IEquatable<TState>
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(calls.Count, 128);
        var visited = new LookupTable<(UInt128, TState), bool>();
        Stack<(UInt128 Done, TState State)> open = new([(0, initial)]);
        (UInt128 Count, string Text)? longest = null;
        while (open.TryPop(out var current))
        {
            var left = Enumerable.Range(0, calls.Count).Where(index => (current.Done & BitOf(index)) == 0).ToList();
            var returnedFirst = left.Select(index => calls[index]).Where(call => call.Returned is not null).MinBy(call => call.Returned);
            if (returnedFirst is null)
                return null;

            var count = UInt128.PopCount(current.Done);
            if (longest is null || count > longest.Value.Count)
                longest = (count, Describe(count, current.State, returnedFirst));

            // A call that began after another had returned cannot precede it.
            foreach (var index in left.Where(index => calls[index].Began <= returnedFirst.Returned))
            {
                foreach (var step in calls[index].Steps.Where(step => step.Before.Equals(current.State)))
                {
                    var next = (current.Done | BitOf(index), step.After);
                    if (!visited.Contains(next))
                        open.Push(next);
                    visited[next] = true;
                }
            }
        }

        return longest!.Value.Text;
    }

    private static UInt128 BitOf(int index) => UInt128.One << index;

    private static string Describe<TState>(UInt128 count, TState state, HistoryCall<TState> call) =>
        $"after {count} calls the state is {state}, but the call from {call.Began} to {call.Returned} saw {call.Steps[0].Before}";
}
