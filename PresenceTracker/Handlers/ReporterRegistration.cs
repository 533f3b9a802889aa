using System.Threading.Channels;
using PresenceTracker.Owners;

namespace PresenceTracker.Handlers;

/// <summary>
/// This node's presence in <see cref="Tracker.HandlersTopic"/>. It publishes this node's status to the other reporters: the nodes that send
/// events to the same webhook or handler.
/// </summary>
internal sealed class ReporterRegistration(Tracker tracker, string name)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly Channel<Meta> _latest = Channel.CreateBounded<Meta>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropOldest }
    );

    private Task _updating = Task.CompletedTask;

    public void Set(Meta status) => _latest.Writer.TryWrite(status);

    /// <summary>Completes when the first status is listed on this node. Later ones are written in the background.</summary>
    /// <param name="guard">Reports an unexpected failure of the background writes, after which no further status is written.</param>
    /// <exception cref="PresenceException">The node has stopped, or can never list the registration.</exception>
    public async Task StartAsync(Func<Task, Task> guard, CancellationToken cancellationToken)
    {
        await WriteAsync(await _latest.Reader.ReadAsync(cancellationToken).ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
        _updating = guard(UpdateAsync(cancellationToken));
    }

    /// <summary>Writes the last status, and then removes the registration so that the other reporters take over.</summary>
    public async Task StopAsync()
    {
        _latest.Writer.TryComplete();
        await _updating.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!tracker.Lifecycle.Terminated.IsCompleted)
        {
            Task removal = tracker.UntrackAsync(Tracker.HandlersTopic, name, Owner.Reporter);
            await removal.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task UpdateAsync(CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var status in _latest.Reader.ReadAllAsync(cancellationToken).ConfigureAwait(false))
                await WriteAsync(status, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error)
            when (error is TrackerStoppedException or ShardUnavailableException || cancellationToken.IsCancellationRequested)
        {
            // The reporter or the node has stopped, or the shard stays down. The reader of that shard logs it.
        }
    }

    private async Task WriteAsync(Meta status, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await tracker
                    .TrackOrUpdateAsync(Tracker.HandlersTopic, name, Owner.Reporter, status, TimeSpan.Zero, cancellationToken)
                    .ConfigureAwait(false);
                return;
            }
            catch (PresenceException busy)
                when (busy is ShardUnavailableException { IsForGood: false } or LimitExceededException { IsTemporary: true })
            {
                await Task.Delay(RetryAfter, tracker.SystemClock, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
