using System.Runtime.CompilerServices;
using System.Threading.Channels;
using PresenceTracker.Subscriptions;
using PresenceTracker.Views;

namespace PresenceTracker;

/// <summary>
/// A snapshot of a view, followed by its changes. Changes that have not been read yet are merged, so a slow reader skips to the current
/// state. Only one thread may read at a time. Dispose the subscription to cancel it.
/// </summary>
public sealed class ViewSubscription : IAsyncDisposable
{
    private readonly SignalingViewer _viewer;
    private readonly ReadDeadline? _deadline;
    private ViewSnapshot _current;

    internal ViewSubscription(ViewEngine engine, ViewQuery query, ReadDeadline? deadline = null)
    {
        _deadline = deadline;
        var hidden = new HiddenKeysSource();
        hidden.Set(HiddenKeys.None);
        _current = new() { Offset = query.Offset };
        (_viewer, Snapshot) = (new SignalingViewer(engine, query, hidden), _current);
    }

    /// <summary>The view at the start of the subscription.</summary>
    public ViewSnapshot Snapshot { get; private set; }

    /// <summary>
    /// Returns the changes after <see cref="Snapshot"/>. The sequence ends when the subscription is disposed. If you stop enumerating, a
    /// later call continues where you stopped.
    /// </summary>
    /// <inheritdoc cref="Subscription{TState,TDiff}.Diffs" path="/remarks"/>
    /// <exception cref="TrackerStoppedException">The tracker stopped.</exception>
    /// <exception cref="ShardUnavailableException">A topic's shard is permanently down after repeated crashes.</exception>
    public IAsyncEnumerable<ViewDiff> Diffs(CancellationToken cancellationToken = default) =>
        _deadline?.Apply(ReadAllAsync(CancellationToken.None), Expire, cancellationToken) ?? ReadAllAsync(cancellationToken);

    public ValueTask DisposeAsync()
    {
        _viewer.Close();
        _viewer.Signals.Writer.TryComplete();
        return ValueTask.CompletedTask;
    }

    internal async Task BeginAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _viewer.ConnectAsync(cancellationToken).ConfigureAwait(false);
            _viewer.Start();
            Snapshot = (await NextAsync(cancellationToken).ConfigureAwait(false))!.After;
        }
        catch
        {
            _viewer.Close();
            throw;
        }
    }

    private async IAsyncEnumerable<ViewDiff> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (await NextAsync(cancellationToken).ConfigureAwait(false) is { } diff)
            yield return diff;
    }

    // Closes the viewer, because a slow reader of a busy view would always find a change, and never wait for a signal.
    private void Expire(Exception cause)
    {
        _viewer.OnFailed(cause);
        _viewer.Close();
    }

    /// <returns>Null after the subscription has been disposed.</returns>
    private async ValueTask<ViewDiff?> NextAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        do
        {
            _viewer.Signals.Reader.TryRead(out _);
            if (_viewer.TakeChange() is { } change)
                return new ViewDiff(_current = _current.After(change), change);
        } while (await _viewer.Signals.Reader.WaitForMoreAsync(cancellationToken).ConfigureAwait(false));
        return null;
    }

    private sealed class SignalingViewer(ViewEngine engine, ViewQuery query, HiddenKeysSource hidden) : Viewer(engine, query, hidden)
    {
        public Channel<bool> Signals { get; } = Channel.CreateBounded<bool>(1);

        public override void OnChanged() => Signals.Writer.TryWrite(true);

        public override void OnFailed(Exception cause) => Signals.Writer.TryComplete(cause);
    }
}
