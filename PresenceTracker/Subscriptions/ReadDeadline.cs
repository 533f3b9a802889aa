using System.Runtime.CompilerServices;

namespace PresenceTracker.Subscriptions;

/// <summary>
/// Ends the application's subscriptions on a node that has withdrawn. The node waits for the host's requests and services, so a loop that
/// in turn waits for the node would make the shutdown last until its timeout.
/// </summary>
internal sealed class ReadDeadline(TimeProvider clock, CancellationToken withdrawn)
{
    /// <summary>How long a reader can continue, so that one that only waits for a reply finishes.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(3);

    /// <summary>Passes the items on, until <see cref="Grace"/> after the withdrawal, or after a later start of the enumeration.</summary>
    /// <param name="fail">Makes every enumeration of the subscription throw the exception, after the queued items.</param>
    /// <remarks>A grace that has begun runs on, because a stream may start a new enumeration after each heartbeat.</remarks>
    public async IAsyncEnumerable<T> Apply<T>(
        IAsyncEnumerable<T> items,
        Action<Exception> fail,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        TrackerStoppedException? expiry = null;
        using var withdrawal = withdrawn.Register(() => _ = FailAfterGraceAsync());
        await using var reader = items.WithCancellation(cancellationToken).ConfigureAwait(false).GetAsyncEnumerator();
        while (true)
        {
            try
            {
                if (!await reader.MoveNextAsync())
                    break;
            }
            catch (TrackerStoppedException stopped) when (stopped == expiry && cancellationToken.CanBeCanceled)
            {
                // The host cancels a worker's token only after the last request, and would report an exception as the worker's failure.
                // A further enumeration does throw, so that an outer loop cannot spin.
                break;
            }

            yield return reader.Current;
        }

        async Task FailAfterGraceAsync()
        {
            await Task.Delay(Grace, clock, CancellationToken.None).ConfigureAwait(false);
            fail(expiry = new TrackerStoppedException(TrackerStoppedException.RequestedReason));
        }
    }
}
