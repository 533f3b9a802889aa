using PresenceTracker.Views;

namespace PresenceTracker.SignalR.Feeds;

/// <summary>
/// Sends one view (a live query) to one connection. A frame, the message with the view's changes, is encoded only when the connection can
/// write it, and changes are merged until then. A slow client therefore holds one frame, however many views it has. Thread-safe.
/// </summary>
/// <param name="id">The client's name for the view; null to send the count of one topic as <c>presence_count</c>.</param>
internal sealed class ViewSender(string? id, ViewQuery query, HiddenKeysSource hidden, TopicFeeds feeds, IFeedClient client, Outbox outbox)
    : Viewer(feeds.Views, query, hidden),
        ITopicFollower
{
    private readonly PresenceSource _source = new(client, outbox, id is null ? null : feeds.Metrics);
    private bool _isSending;

    public Task EndAsync()
    {
        Close();
        return _source.EndAsync();
    }

    public override void OnChanged()
    {
        if (TryBeginSending())
            _ = SendChangesAsync();
    }

    public override void OnFailed(Exception cause)
    {
        try
        {
            _source.Abort();
        }
        catch (ObjectDisposedException)
        {
            // The connection ended by itself at the same moment.
        }
    }

    private bool TryBeginSending() => HasUnreadChange && !Interlocked.Exchange(ref _isSending, true);

    private async Task SendChangesAsync()
    {
        try
        {
            do
            {
                await SendNextAsync().ConfigureAwait(false);
                Interlocked.Exchange(ref _isSending, false);
            } while (TryBeginSending());
        }
        catch (Exception failure)
        {
            _source.Outbox.Fail(failure);
        }
    }

    private Task SendNextAsync()
    {
        // While other states or diffs wait in the connection's send queue (outbox), the changes stay unread, so that later ones merge in.
        if (_source.Outbox.HasPendingPresence)
            return SendWhenWritableAsync(frame: null);
        if (TakeFrame() is not { } next)
            return Task.CompletedTask;

        return next.IsLarge ? SendWhenWritableAsync(next) : _source.SendAsync(Encode(next));
    }

    /// <param name="frame">Null to send whatever has changed by then.</param>
    private async Task SendWhenWritableAsync(ViewFrame? frame)
    {
        var writer = _source.Outbox;
        if (writer.AddPlaceholder(_source) is not { } placeholder)
        {
            Close();
            return;
        }

        // The placeholder keeps a position in the send queue. It is reached at the front, and finished once written or discarded.
        var finished = placeholder.Finished!.Task;
        await placeholder.Reached!.Task.ConfigureAwait(false);
        frame ??= TakeFrame();

        // A large frame is not encoded until the node has memory for it.
        using var memory = frame is { IsLarge: true }
            ? writer.Budget.OnDemandEncodings.Reserve(writer, Query.Topic ?? "", frame.Bytes)
            : null;
        if (memory is not null && await Task.WhenAny(finished, memory.Task).ConfigureAwait(false) == finished)
            return;

        writer.Fill(placeholder, frame is null ? null : Encode(frame));
        await finished.ConfigureAwait(false);
    }

    private ViewFrame? TakeFrame() => TakeChange()?.GetEncoding(static change => new ViewFrame(change));

    private FeedMessage Encode(ViewFrame frame) => id is null ? frame.AsCount : frame.MessageFor(id, Query.Topic, feeds.Metrics);
}
