namespace PresenceTracker.Views;

/// <summary>
/// One subscriber to a view (a live query for some keys, a page or topic counts). The engine adds changes, which are merged until the
/// subclass takes them. Call <see cref="ConnectAsync"/>, <see cref="Start"/> and finally <see cref="Close"/>. Thread-safe.
/// </summary>
internal abstract class Viewer(ViewEngine engine, ViewQuery query, HiddenKeysSource hidden)
{
    private readonly Lock _gate = new();

    // Computes the changes for all similar viewers of the topic. Its Refresh adds, rereads or (once closed) removes this viewer. Null for a
    // view of counts, which the CountPoller serves.
    private ViewGroup? _group;
    private ViewChange? _firstUnread;

    // Null unless more than one change is unread.
    private MergedViewChanges? _allUnread;
    private volatile bool _isClosed;

    public ViewQuery Query => query;

    public bool IsClosed => _isClosed;

    public HiddenKeys CurrentHiddenKeys => hidden.Current;

    /// <summary>The hidden keys, such as blocked users, with which the group last computed its rows; null until it first has.</summary>
    public HiddenKeys? AppliedHiddenKeys { get; set; }

    /// <summary>Set while a refresh has given it a newer topic state than the group's, so that it skips the changes up to there.</summary>
    public TopicView? StateAhead { get; set; }

    protected bool HasUnreadChange => Volatile.Read(ref _firstUnread) is not null;

    /// <summary>Subscribes to the topic. For a counts view, it only checks the topics. A failure leaves nothing to close.</summary>
    /// <exception cref="PresenceException">The topic's shard is down, or the node has stopped.</exception>
    public async Task ConnectAsync(CancellationToken cancellationToken)
    {
        if (query.Kind != ViewKind.Counts)
            _group = await engine.AcquireGroupAsync(query, cancellationToken).ConfigureAwait(false);
        else if (query.Topics.Select(engine.Source.FailureOf).OfType<Exception>().FirstOrDefault() is { } failure)
            throw failure;
    }

    /// <summary>Requests the whole view, and then its changes. They arrive once the node is ready.</summary>
    public void Start()
    {
        lock (_gate)
        {
            if (_isClosed)
                return;

            hidden.Changed += OnHiddenKeysChanged;
        }

        if (_group is null)
            engine.Source.Background.Observe(nameof(CountPoller), engine.Counts.AddAsync(this));
        else
            _group.Refresh(this);
    }

    /// <summary>Discards the unread changes and all later ones. Can be called repeatedly.</summary>
    public void Close()
    {
        lock (_gate)
        {
            if (_isClosed)
                return;

            (_isClosed, _firstUnread, _allUnread) = (true, null, null);
        }

        hidden.Changed -= OnHiddenKeysChanged;
        engine.Counts.Remove(this);
        if (_group is not null)
        {
            _group.Refresh(this);
            engine.Release(_group);
        }
    }

    public void AddChange(ViewChange change)
    {
        lock (_gate)
        {
            if (_firstUnread is not null)
                (_allUnread ??= new MergedViewChanges(_firstUnread)).Add(change);
            else if (!_isClosed)
                _firstUnread = change;
        }
    }

    /// <returns>All unread changes as one; null if there are none, or if they cancel out.</returns>
    public ViewChange? TakeChange()
    {
        lock (_gate)
        {
            var change = _allUnread?.ToChange() ?? _firstUnread;
            (_firstUnread, _allUnread) = (null, null);
            return change is { IsEmpty: false } ? change : null;
        }
    }

    /// <summary>Called after <see cref="AddChange"/>, possibly from several threads at once. Must not block or throw.</summary>
    public abstract void OnChanged();

    /// <summary>Called when no more changes can be delivered. The viewer must still be closed.</summary>
    public abstract void OnFailed(Exception cause);

    private void OnHiddenKeysChanged()
    {
        if (_group is null)
            engine.Counts.Invalidate(this);
        else
            _group.Refresh(this);
    }
}
