using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace PresenceTracker.Subscriptions;

/// <summary>
/// Delays a reader's <see cref="TrackerStoppedException"/> during host shutdown. Akka.NET may stop the node before the host cancels its
/// services' tokens. The delay lets a service end through normal cancellation instead of logging a failure.
/// </summary>
internal static class ShutdownAwareReads
{
    /// <inheritdoc cref="ChannelReader{T}.WaitToReadAsync"/>
    public static ValueTask<bool> WaitForMoreAsync<T>(this ChannelReader<T> items, CancellationToken cancellationToken)
    {
        var more = items.WaitToReadAsync(cancellationToken);
        return more.IsCompletedSuccessfully || !cancellationToken.CanBeCanceled ? more : AwaitAsync(more, cancellationToken);
    }

    /// <summary>
    /// After a cancellation, returns the items that are queued at that moment, and then throws. A worker thus loses nothing when its host
    /// stops it, and a reader that never catches up still ends.
    /// </summary>
    public static async IAsyncEnumerable<T> ReadUntilCanceledAsync<T>(
        this ChannelReader<T> items,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            if (items.TryRead(out var item))
            {
                yield return item;
                continue;
            }

            try
            {
                if (!await items.WaitForMoreAsync(cancellationToken).ConfigureAwait(false))
                    yield break;
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                // An item may have arrived just before the cancellation.
            }
        }

        for (var queued = items.Count; queued > 0 && items.TryRead(out var item); queued--)
            yield return item;
        cancellationToken.ThrowIfCancellationRequested();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private static async ValueTask<bool> AwaitAsync(ValueTask<bool> more, CancellationToken cancellationToken)
    {
        try
        {
            return await more.ConfigureAwait(false);
        }
        catch (TrackerStoppedException stopped) when (stopped.HostClock is not null)
        {
            // HostClock is set only if the tracker stopped because the host is shutting down.
            await Task.Delay(ShutdownTimeouts.ReaderCancellation, stopped.HostClock, cancellationToken).ConfigureAwait(false);
            throw;
        }
    }
}
