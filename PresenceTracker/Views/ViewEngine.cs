namespace PresenceTracker.Views;

/// <summary>
/// Computes views and keeps their viewers up to date. The tracker has one engine for server code, and the client endpoints have another.
/// See "Views" in docs/internals/flow.md. Thread-safe.
/// </summary>
internal sealed class ViewEngine(ViewSource source)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ViewGroupKey, ViewGroup> _groups = [];

    public ViewSource Source => source;

    public CountPoller Counts { get; } = new(source);

    /// <summary>Computes a view once.</summary>
    public async Task<ViewSnapshot> ReadAsync(ViewQuery query, HiddenKeys hidden, CancellationToken cancellationToken)
    {
        if (query.Kind == ViewKind.Counts)
            return new() { Counts = query.Topics.ToDictionary(topic => topic, topic => hidden.CountVisible(source.List(topic))) };

        var state = source.List(query.Topic!);
        if (query.Kind == ViewKind.Keys)
        {
            var online = query.Keys.Where(key => !hidden.Contains(key) && state.Contains(key));
            return new() { Entries = [.. online.Select(key => new ViewEntry(key, state.GetByKey(key)))] };
        }

        var order = await source.SortIndexes.OrderAsync(state, query.SortBy).WaitAsync(cancellationToken).ConfigureAwait(false);
        return new() { Entries = [.. new PageReader(order).Read(query, hidden).Rows], Total = hidden.CountVisible(state).Keys };
    }

    /// <summary>Returns a reference to the group that serves a keys or page query. Pass it to <see cref="Release"/> afterwards.</summary>
    public async Task<ViewGroup> AcquireGroupAsync(ViewQuery query, CancellationToken cancellationToken)
    {
        var key = new ViewGroupKey(query.Topic!, query.Kind, query.SortBy);
        ViewGroup? group;
        lock (_gate)
        {
            if (!_groups.TryGetValue(key, out group) || group.HasFailed)
                _groups[key] = group = ViewGroup.Start(key, source, Counts);
            group.References++;
        }

        try
        {
            await group.Subscribed.WaitAsync(cancellationToken).ConfigureAwait(false);
            return group;
        }
        catch
        {
            Release(group);
            throw;
        }
    }

    public void Release(ViewGroup group)
    {
        lock (_gate)
        {
            if (--group.References > 0)
                return;

            if (_groups.GetValueOrDefault(group.Key) == group)
                _groups.Remove(group.Key);
        }

        group.Stop();
    }
}
