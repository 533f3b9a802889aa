namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>Limits the meta updates of one presence. Of several within one interval, only the last is published, by a timer.</summary>
/// <remarks>
/// Calls to the authorizer are limited too. If <see cref="TryTakeCheck"/> fails, the update is deferred unchecked, and the authorizer sees
/// it when it is due. It may be rejected then, so the last update that was authorized is kept as well.
/// </remarks>
internal sealed class UpdateThrottle(TimeSpan interval)
{
    // This many updates in quick succession are authorized at once. After that, one per interval is.
    private const int ChecksBurst = 10;

    // Under overload, this many updates in a row are treated as usual, such as the start and the end of typing.
    private const int UnshedUpdates = 2;

    // An overloaded node reads a connection in batches, and the pause between two of them must not look like a quiet presence.
    private const int RecentUpdatesMax = 5;

    private readonly TokenBucket _checks = new(ChecksBurst, 1 / interval.TotalSeconds);
    private TimeSpan? _publishedAt;
    private TimeSpan _receivedAt;
    private double _recentUpdates;
    private DeferredUpdate? _authorized;
    private DeferredUpdate? _unchecked;

    /// <summary>The update to publish at the end of the interval.</summary>
    public DeferredUpdate? Deferred => _unchecked ?? _authorized;

    /// <summary>Whether the authorizer rejected the last meta. The next one is then checked before its call returns.</summary>
    public bool WasRejected { get; set; }

    /// <summary>Identifies the client's last deferred call. The late check runs with that call's <c>AsyncLocal</c> values.</summary>
    public object? Origin { get; set; }

    /// <summary>Whether the presence keeps changing faster than an overloaded node publishes. Its updates are deferred unchecked.</summary>
    public bool IsShed => _recentUpdates > UnshedUpdates;

    /// <summary>Counts an update in a leaky bucket, which loses one for each shedding interval.</summary>
    public void OnReceived(TimeSpan now, Shedding shedding)
    {
        var left = shedding.Interval == TimeSpan.Zero ? 0 : _recentUpdates - ((now - _receivedAt) / shedding.Interval);
        (_recentUpdates, _receivedAt) = (Math.Clamp(left + 1, 1, RecentUpdatesMax), now);
    }

    public bool TryTakeCheck(TimeSpan now) => interval == TimeSpan.Zero || _checks.TryTake(now);

    public bool MustDefer(TimeSpan now) => Deferred is not null || now - _publishedAt < interval;

    /// <summary>The rest of the current interval. If none is running, as after a failed publish, the timer waits a whole one.</summary>
    public TimeSpan UntilDue(TimeSpan now, Shedding shedding, string topic)
    {
        var left = _publishedAt + interval - now ?? TimeSpan.Zero;
        if (IsShed && shedding.Interval > TimeSpan.Zero && shedding.UntilDue(topic) is var shed && shed > left)
            return shed;

        return left > TimeSpan.Zero ? left : interval;
    }

    public void Defer(DeferredUpdate update)
    {
        if (update.Answer is null)
            _unchecked = update;
        else
            (_authorized, _unchecked) = (update, null);
    }

    /// <summary>Drops <see cref="Deferred"/>, which was rejected. An earlier update that was authorized takes its place.</summary>
    public void DropDeferred()
    {
        if (_unchecked is null)
            _authorized = null;
        _unchecked = null;
    }

    public void OnPublished(TimeSpan now) => (_publishedAt, _authorized, _unchecked, Origin) = (now, null, null, null);
}

/// <param name="Answer">Null if the authorizer has not seen the meta.</param>
/// <param name="Epoch">The session's epoch at the time of the answer. If access has changed since, the meta is checked again.</param>
internal sealed record DeferredUpdate(Meta Meta, AuthorizerAnswer? Answer = null, int? Epoch = null)
{
    /// <inheritdoc cref="SubscriptionSpec.MetaSetAt"/>
    public long MetaSetAt { get; init; }
}
