using PresenceTracker.Diagnostics;
using PresenceTracker.Errors;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Sessions;
using PresenceTracker.SignalR.Sessions.Core;

namespace PresenceTracker.Blazor;

/// <summary>
/// Keeps a Blazor Server page listed in one topic under one key. Its <em>holders</em> (components, or the page itself for application code)
/// share that presence, which ends with the last of them. <c>AddHolder</c> records the wanted meta, which is <em>pending</em> until
/// <c>TrackIfPendingAsync</c> has had it accepted. A temporary failure is retried after a second. After a leave, a kick or a rejection, the
/// page is <em>removed</em>: nothing is sent until application code joins again, or <c>ShouldRetry</c> allows a retry with backoff. Use it
/// only from the topic's queue in <c>CircuitPresence.Queues</c>.
/// </summary>
internal sealed class CircuitTopic(CircuitPresence page, string topic, string key)
{
    // Long enough for a crashed shard to restart.
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    // Null if the key is not the user's own.
    private readonly int? _userChangesAtJoin = key == page.DefaultKey ? page.Client.UserChanges : null;

    private string? _userIdAtJoin = page.Client.Caller.UserId;

    // A new session counts as a new login, and can displace the user's newer one. So a closed one stays until an explicit rejoin.
    private ClientSession? _session;

    // Identifies the presence. Each topic has its own, so that a kick, or a leave with a grace period, affects only that topic.
    private Owner.ConnectionOwner? _owner;
    private Meta _meta = Meta.Empty;

    // The holder that set the meta; null if none has.
    private object? _metaSetBy;

    // Null until the page first changes its meta. A page's updates have no minimum interval.
    private UpdateThrottle? _updates;

    private bool _isPending = true;
    private bool _isRemoved;
    private bool _isRetryScheduled;
    private int _rejections;

    public string Key => key;

    /// <summary>Whether the key is that of a user or guest who has since signed in or out.</summary>
    public bool IsOfFormerUser => _userChangesAtJoin < page.Client.UserChanges;

    public HashSet<object> Holders { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>The holder whose handover began last. An earlier handover must not cut that one short.</summary>
    public object? HandedOverBy { get; set; }

    /// <summary>The removal that was last reported to the page; null once the page is listed again.</summary>
    public Refusal? Removal { get; private set; }

    public bool IsListed => _session?.Driver.GrantOf(SlotId.OfTopic(topic)) is { } grant && _session.Registry.IsListed(grant.Spec);

    // A user who was kicked, banned, replaced or signed out stays out until the page is reloaded or joins explicitly.
    private bool ShouldRetry =>
        Removal?.Code is PresenceErrorCode.Forbidden or PresenceErrorCode.LimitExceeded
        && Holders.Any(holder => holder is ComponentPresence { RetriesRejections: true });

    /// <summary>Whether <see cref="AddHolder"/> would add a holder, change the meta, or rejoin after a removal.</summary>
    public bool IsChangedBy(object holder, Meta? meta) =>
        !Holders.Contains(holder)
        || (meta is null ? _metaSetBy == holder : !meta.StructurallyEquals(_meta))
        || (holder == page && !IsListed);

    /// <param name="requestedMeta">Null keeps the meta that another holder has set, or uses an empty meta if there is none.</param>
    public void AddHolder(object holder, Meta? requestedMeta)
    {
        // Only an explicit JoinAsync rejoins after a removal. Components call this whenever their parameters are set.
        if (holder == page && !IsListed)
        {
            // A late kick of the previous owner does not affect the new one.
            (_session, _owner, _userIdAtJoin) = (_isRemoved ? null : _session, null, page.Client.Caller.UserId);
            (_isRemoved, _isPending) = (false, true);
        }

        Holders.Add(holder);
        if (requestedMeta is null && _metaSetBy is { } setter && setter != holder && Holders.Contains(setter))
            return;

        var meta = requestedMeta ?? Meta.Empty;
        _isPending |= !_meta.StructurallyEquals(meta);
        (_meta, _metaSetBy) = (meta, requestedMeta is null ? null : holder);
    }

    /// <summary>Like <see cref="TrackIfPendingAsync"/>, but an overloaded node publishes a meta that keeps changing later.</summary>
    public Task TrackOrShedAsync()
    {
        if (!_isPending || !IsListed)
            return TrackIfPendingAsync();

        _session!.Registry.CountUpdate();
        var shedding = _session.Registry.Shedding;
        (_updates ??= new(TimeSpan.Zero)).OnReceived(page.Tracker.SystemClock.GetElapsedTime(0), shedding);
        if (!_updates.IsShed)
            return TrackIfPendingAsync();

        ScheduleRetry(shedding.UntilDue(topic));
        return Task.CompletedTask;
    }

    public async Task TrackIfPendingAsync()
    {
        if (_isRemoved && ShouldRetry)
            ScheduleRetry();
        if (!_isPending || _isRemoved || page.Client is not { IsConnected: true, IsDisposed: false })
            return;

        _session ??= page.Client.GetOrStartSession();
        var owner = _owner ??= new($"{_session.Id}{SessionRegistry.OwnerSeparator}{Random.Shared.NextInt64():x}");
        var spec = new SubscriptionSpec(topic)
        {
            Key = key,
            Owner = owner,
            Meta = _meta,
            HasClientJoined = true,
            ReportEnded = reason => OnRevoked(owner, reason),
        };
        try
        {
            var wasListed = IsListed;
            await _session.CallAsync(SlotId.OfTopic(topic), page.Client.NewSubscribeCall(spec, _userIdAtJoin)).ConfigureAwait(false);
            (_isPending, _rejections) = (false, 0);
            page.OnListed(topic, key);
            SetRemoval(null);
            if (!wasListed)
                page.HubClient?.RetryNow(topic);
        }
        catch (Exception failure) when (Refusal.IsTemporary(failure))
        {
            ScheduleRetry();
        }
        catch (PresenceRefusedException refused) when (Refusal.Of(refused) == Refusal.Full)
        {
            ScheduleRetry(RetryDelay.Of(_rejections++, Random.Shared.NextDouble()));
        }
        catch (PresenceRefusedException refused)
        {
            _session.OnRefused(Refusal.Of(refused), topic, key);
            await RemoveAsync(Refusal.Of(refused)).ConfigureAwait(false);
        }
        catch (PresenceException failure)
        {
            _session.OnRefused(Refusal.Of(failure), topic, key);
            page.NotListed(failure, LogText.Escape(key), LogText.Escape(topic));
        }
    }

    public async Task LeaveAsync(bool withGrace)
    {
        (_isRemoved, _owner) = (true, null);
        if (_session is null)
            return;

        CircuitListeners.OnLeft(_session, topic, key);
        Task leaving = _session.CallAsync(SlotId.OfTopic(topic), new UnsubscribeCall(withGrace));

        // It fails only if the session or the tracker has ended, and the presence with it.
        await leaving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // Not awaited: the topic's queue may be waiting for the session, which waits for this.
    private Task OnRevoked(Owner.ConnectionOwner owner, Refusal reason)
    {
        var shown = reason with { Message = page.TextOf(reason, topic, key) };
        var removing = page.Queues.RunAsync(topic, () => owner == _owner ? RemoveAsync(shown) : Task.CompletedTask);
        page.Background.Observe(nameof(CircuitTopic), removing);
        return Task.CompletedTask;
    }

    private async Task RemoveAsync(Refusal reason)
    {
        await LeaveAsync(withGrace: false).ConfigureAwait(false);

        // Unavailable, as when the authorizer fails, is retried. Stay unlisted meanwhile: the user may now be invisible or lack access.
        (_isRemoved, _isPending) = (reason.Code != PresenceErrorCode.Unavailable, true);
        if (_isRemoved)
            SetRemoval(reason);
        if (!_isRemoved || ShouldRetry)
            ScheduleRetry();
    }

    // Each reason is reported once, or a Removed handler that rejoins would loop for as long as a ban lasts.
    private void SetRemoval(Refusal? reason)
    {
        (var previous, Removal) = (Removal, reason);
        if (previous?.Message == reason?.Message)
            return;

        if (reason is not null)
            page.OnRemoved(topic, reason.Message);
        foreach (var component in Holders.OfType<ComponentPresence>())
            page.Background.Observe(nameof(CircuitTopic), component.OnRemovalChangedAsync());
    }

    private void ScheduleRetry(TimeSpan? after = null)
    {
        if (!Interlocked.Exchange(ref _isRetryScheduled, true))
            page.Background.Observe(nameof(CircuitTopic), RetryAsync());

        async Task RetryAsync()
        {
            var delay = _isRemoved ? RetryDelay.Of(_rejections++, Random.Shared.NextDouble()) : after ?? RetryAfter;
            await Task.Delay(delay, page.Tracker.SystemClock).ConfigureAwait(false);

            // A user who was rejected may have gained a role.
            if (_isRemoved && page.Find(topic) == this)
                await page.Client.TryReadUserAsync().ConfigureAwait(false);
            await page.Queues.RunAsync(topic, () =>
            {
                (_isRetryScheduled, _isRemoved) = (false, _isRemoved && !ShouldRetry);
                return page.Find(topic) == this ? TrackIfPendingAsync() : Task.CompletedTask;
            });
        }
    }
}
