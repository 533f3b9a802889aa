namespace PresenceTracker.Simulator.Histories;

/// <summary>
/// Once the calls for a lease have stopped, each node shows the result of a last call: one that no other call began after. This applies
/// separately to the existence of the lease, its meta and its visibility, because a call need not write all three.
/// </summary>
/// <remarks>
/// It is the condition for the final read of a linearizable register (Herlihy and Wing, 1990). Deviation: an end must not win over a track
/// that began much later, even if the end had not returned by then.
/// </remarks>
internal static class LeaseOrderRule
{
    /// <summary>How long after its beginning an end may still remove a new write. It is stated in guarantees.md.</summary>
    public static readonly TimeSpan EndOverlapMax = TimeSpan.FromMilliseconds(100);

    /// <param name="calls">All calls for the lease, through any nodes.</param>
    /// <param name="shown">What one node lists for the lease, after the short durations have passed.</param>
    /// <param name="clockError">Two calls that are closer than this count as concurrent.</param>
    /// <returns>Null if the rule holds.</returns>
    public static string? FindViolation(IReadOnlyList<RecordedCall> calls, IReadOnlyList<ShownLease> shown, TimeSpan clockError = default)
    {
        var problem = shown switch
        {
            [] => Allows(call => call.IsListed, false, isInitial: true) ? null : "the lease is missing",
            [_, _, ..] => $"the lease is listed {shown.Count} times",
            _ when !Allows(call => call.IsListed, true) => "the lease has outlasted a later end or duration",
            [var one] when !Allows(call => call.Meta, one.Meta) => $"the meta {one.Meta} has outlasted a later one",
            [var one] when !Allows(call => call.IsInvisible, one.IsInvisible) => "the visibility has outlasted a later one",
            _ => null,
        };
        return problem is null ? null : $"{problem}. The calls were: {string.Join("; ", calls.OrderBy(call => call.Began))}";

        bool Allows(Func<RecordedCall, object?> field, object value, bool isInitial = false)
        {
            var succeeded = calls.Where(call => field(call) is not null && call is { HasFailed: false, Returned: not null }).ToList();
            return (isInitial && succeeded.Count == 0)
                || calls.Any(call => value.Equals(field(call)) && !succeeded.Exists(other => IsAfter(other, call, clockError)));
        }
    }

    private static bool IsAfter(RecordedCall later, RecordedCall earlier, TimeSpan clockError) =>
        later.Began > earlier.Returned + clockError || (earlier.IsEnd && later.Began > earlier.Began + EndOverlapMax + clockError);
}
