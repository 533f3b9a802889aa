using System.Runtime.CompilerServices;

namespace PresenceTracker.Subscriptions;

/// <summary>
/// Ends the application's subscriptions to presences on a node that has withdrawn. The node waits for the host's requests and services, so
/// a loop that in turn waits for the node would make the shutdown last until its timeout. Loops over messages go on, to lose none.
/// </summary>
/// <remarks>
/// The host cancels a worker's token only after the last request, and reports any exception but a cancellation as the worker's failure.
/// So a running loop with a token ends normally. If an outer loop then reads or subscribes again, that read is canceled.
/// </remarks>
internal sealed class ReadDeadline(TimeProvider clock)
{
    // The expiries of the subscriptions whose latest enumeration ended normally.
    private readonly ConditionalWeakTable<Exception, object?> _suppressed = [];
    private readonly CancellationTokenSource _started = new();

    /// <summary>Starts the grace of each running enumeration, because the node has withdrawn.</summary>
    public void Start() => _started.Cancel();

    /// <summary>
    /// Passes the items on, until <see cref="ShutdownTimeouts.ReadGrace"/> after the withdrawal, or after a later start of the enumeration.
    /// </summary>
    /// <param name="fail">Makes every enumeration of the subscription throw the exception, after the queued items.</param>
    /// <remarks>A grace that has begun runs on, because a stream may start a new enumeration after each heartbeat.</remarks>
    public async IAsyncEnumerable<T> Apply<T>(
        IAsyncEnumerable<T> items,
        Action<Exception> fail,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        TrackerStoppedException? expiry = null;
        var beganLate = _started.IsCancellationRequested;
        using var withdrawal = _started.Token.Register(() => _ = FailAfterGraceAsync());
        var reader = items.GetAsyncEnumerator(cancellationToken);
        await using var lifetime = reader.ConfigureAwait(false);
        while (true)
        {
            try
            {
                if (!await reader.MoveNextAsync().ConfigureAwait(false))
                    break;
            }
            catch (TrackerStoppedException stopped) when (cancellationToken.CanBeCanceled)
            {
                // Cancel only once, because a stream that takes a cancellation for its heartbeat would spin.
                if (stopped != expiry && !_suppressed.Remove(stopped))
                    throw;
                if (beganLate)
                    throw stopped.ToCancellation();

                _suppressed.Add(stopped, null);
                break;
            }

            yield return reader.Current;
        }

        async Task FailAfterGraceAsync()
        {
            await Task.Delay(ShutdownTimeouts.ReadGrace, clock, CancellationToken.None).ConfigureAwait(false);
            fail(expiry = new TrackerStoppedException(TrackerStoppedException.RequestedReason));
        }
    }
}
