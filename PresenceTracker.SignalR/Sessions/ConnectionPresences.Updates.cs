using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.SignalR.Sessions;

// Meta updates. They are throttled: of several within one update interval, only the last is published.
internal sealed partial class ConnectionPresences
{
    private TimeSpan UpdateInterval => Session.Registry.Options.UpdateInterval;

    /// <summary>Publishes the meta now, or at the end of the update interval if no later update replaces it.</summary>
    /// <returns>The ref of the presence, which is a new one only if the meta has been published.</returns>
    public Task<string> UpdateAsync(string topic, Meta meta, CallOrigin origin = CallOrigin.Client) =>
        ExclusiveAsync(() =>
            TopicOf(topic) is var joined && IsReadOnlyFor(joined, origin) ? throw TrackedByServer(topic) : UpdateAsync(topic, joined, meta)
        );

    /// <summary>
    /// The client has a new token. Reauthorizes its subscriptions, and applies the token's fields to its metas. Never throws.
    /// </summary>
    public async Task IdentityChangedAsync()
    {
        await Session.IdentityChangedAsync();
        await Session.RunInContextAsync(RefreshTrustedFieldsAsync);
    }

    private async Task RefreshTrustedFieldsAsync()
    {
        foreach (var topic in _client.Caller.UserId is null ? [] : _topics.Keys)
        {
            try
            {
                await ExclusiveAsync(async () =>
                    FindOwnPresence(topic) is { } joined ? await RefreshTrustedFieldsAsync(topic, joined) : null
                );
            }
            catch (Exception failure)
            {
                if (Session.CloseReason is not null || _end.IsCancellationRequested)
                    return;

                // The meta must not keep the fields of the previous token, so the client has to join again.
                if (failure is not PresenceException)
                    Session.Registry.LogStampFailed(failure, LogText.Escape(topic));
                Session.Close(Refusal.Of(failure) ?? Refusal.Internal);
            }
        }
    }

    private async Task<string> RefreshTrustedFieldsAsync(string topic, JoinedTopic joined)
    {
        var meta = await AuthorizeMetaAsync(topic, joined, joined.ClientMeta);
        if (!meta.Utf8.Span.SequenceEqual((joined.PendingMeta ?? joined.Meta).Utf8.Span))
        {
            // No client would retry this update, so schedule it as a delayed update, which is retried automatically.
            joined.PendingMeta = meta;
            ScheduleUpdate(topic, joined, joined.UntilNextUpdate(UpdateInterval, _time));
        }

        return joined.Ref!;
    }

    private async Task<string> UpdateAsync(string topic, JoinedTopic joined, Meta clientMeta)
    {
        if (joined.Key is null)
            throw NotPresent();

        // The limits come before the authorizer, so that a client cannot overload the application.
        _tracker.Settings.CheckMeta(clientMeta);
        if (!joined.TryTakeUpdateCheck(UpdateInterval, _time))
        {
            var due = joined.UntilNextUpdate(UpdateInterval, _time);
            joined.UncheckedMeta = clientMeta;
            ScheduleUpdate(topic, joined, due > TimeSpan.Zero ? due : UpdateInterval);
            return joined.Ref!;
        }

        var meta = await AuthorizeMetaAsync(topic, joined, clientMeta);
        joined.UncheckedMeta = null;
        if (joined.UntilNextUpdate(UpdateInterval, _time) is var wait && (wait > TimeSpan.Zero || joined.IsUpdateScheduled))
        {
            joined.PendingMeta = meta;
            ScheduleUpdate(topic, joined, wait);
        }
        else
        {
            await PublishAsync(topic, joined, meta);
        }

        return joined.Ref!;
    }

    /// <returns>The meta with the trusted fields that the authorizer adds.</returns>
    private async ValueTask<Meta> AuthorizeMetaAsync(string topic, JoinedTopic joined, Meta clientMeta)
    {
        var caller = CallerOf(joined.JoinedBy, joined.IsServerTracked);
        var meta = await Session.CheckMetaAsync(caller, topic, joined.Key!, clientMeta, _end.Token);
        _tracker.Settings.CheckMeta(meta);
        joined.ClientMeta = clientMeta;
        return meta;
    }

    /// <summary>Returns the caller that the authorizer sees for a presence. It stays the user's after the client drops its token.</summary>
    private PresenceCaller CallerOf(PresenceCaller? joinedBy, bool isServerTracked)
    {
        var caller = _client.Caller;
        if (caller.UserId is null && joinedBy?.UserId is not null)
            caller = joinedBy;
        return isServerTracked ? caller with { IsServerTracking = true } : caller;
    }

    private void ScheduleUpdate(string topic, JoinedTopic joined, TimeSpan wait)
    {
        if (joined.IsUpdateScheduled)
            return;

        joined.IsUpdateScheduled = true;
        _tracker.Background.Observe(
            nameof(ConnectionPresences),
            PublishLaterAsync(topic, joined, wait > TimeSpan.Zero ? wait : TimeSpan.Zero)
        );
    }

    private async Task PublishAsync(string topic, JoinedTopic joined, Meta meta)
    {
        var updated = await _tracker.UpdateAsync(topic, joined.Key!, _owner, meta);
        if (updated.Status == TrackStatus.NotTracked)
        {
            throw NotJoined(topic);
        }

        joined.OnUpdatePublished(updated.Ref!, meta, _time);
    }

    private async Task PublishLaterAsync(string topic, JoinedTopic joined, TimeSpan wait)
    {
        try
        {
            do
            {
                await Task.Delay(wait, _time, _end.Token);
                wait = UpdateInterval;
            } while (!await ExclusiveAsync(() => TryPublishPendingAsync(topic, joined)));
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // The connection has ended. Its presence keeps the published meta for the leave grace.
        }
        catch (PresenceException) when (Session.CloseReason is not null)
        {
            // The session is closing, and reports its own reason.
        }
        catch (PresenceException)
        {
            // No caller would receive the error, so make the client reconnect.
            _client.Abort();
        }
    }

    /// <returns>
    /// False if the update stays pending because the shard is restarting: it was already accepted, and nothing else would retry it.
    /// </returns>
    private async Task<bool> TryPublishPendingAsync(string topic, JoinedTopic joined)
    {
        await AuthorizeUncheckedAsync(topic, joined);
        try
        {
            await (joined.PendingMeta is { } meta ? PublishAsync(topic, joined, meta) : Task.CompletedTask);
        }
        catch (Exception failed)
            when (failed is ShardUnavailableException { IsForGood: false } or LimitExceededException { IsTemporary: true })
        {
            return false;
        }
        catch (PresenceRefusedException)
        {
            // The presence has been removed in the meantime.
            joined.CancelUpdate();
        }

        joined.IsUpdateScheduled = false;
        return true;
    }

    // The update's call has already returned, so a rejection is only counted, and the previous meta stays.
    private async Task AuthorizeUncheckedAsync(string topic, JoinedTopic joined)
    {
        if (joined.UncheckedMeta is not { } clientMeta)
            return;

        joined.UncheckedMeta = null;
        try
        {
            joined.PendingMeta = await AuthorizeMetaAsync(topic, joined, clientMeta);
        }
        catch (PresenceException rejected)
        {
            Session.Registry.Metrics.Refused(rejected.Code);
        }
        catch (Exception failure) when (!_end.IsCancellationRequested)
        {
            Session.Registry.LogUpdateFailed(failure, LogText.Escape(topic));

            // The client assumes that the update succeeded. It sends its latest meta again only when it rejoins.
            Session.Close(Refusal.Internal);
        }
    }
}
