namespace PresenceTracker.SignalR.Sessions;

// The connection's views (live queries for keys, a page or counts). They are independent of the topics that it has joined.
internal sealed partial class ConnectionPresences
{
    private volatile ConnectionViews? _views;

    /// <inheritdoc cref="ConnectionViews.WatchAsync"/>
    public Task WatchViewAsync(string id, ViewQuery query, IViewClient client) =>
        ExclusiveAsync(async () =>
        {
            await (_views ??= new ConnectionViews(Session, _feeds, client)).WatchAsync(id, query, _end.Token);
            return id;
        });

    /// <inheritdoc cref="ConnectionViews.UnwatchAsync"/>
    public Task UnwatchViewAsync(string id) =>
        ExclusiveAsync(async () =>
        {
            await (_views?.UnwatchAsync(id) ?? Task.CompletedTask);
            return id;
        });
}
