namespace PresenceTracker.SignalR.Sessions;

// Describes each subscription of the connection as a Grant: the rights that it needs, and how to end it if they are lost.
internal sealed partial class ConnectionPresences
{
    private IEnumerable<Grant> Grants()
    {
        foreach (var (topic, joined) in _topics)
        {
            yield return new Grant(reason => RevokeTopicAsync(topic, joined.Key, reason))
            {
                Topic = topic,
                Key = joined.Key,
                NeedsList = _client.NeedsListAccess(topic),
                IsServerTracking = joined.IsServerTracked,
                UpdateVisibilityAsync = joined.Key is null ? null : timeout => UpdateVisibilityAsync(topic, joined, timeout),
            };

            if (joined.IsServerTracked && IsSubscribed(topic, joined))
            {
                yield return new Grant(reason => RevokeAsync(SubscriptionKind.Presence, topic, reason, keepsServerTracking: true))
                {
                    Topic = topic,
                    Key = joined.HasClientJoined ? joined.Key : null,
                };
            }
        }

        // The grant of a joined or watched topic covers its messages.
        foreach (var topic in (_listeners?.Keys ?? []).Where(topic => !_topics.ContainsKey(topic)))
        {
            yield return new Grant(reason => RevokeAsync(SubscriptionKind.Messages, topic, reason)) { Topic = topic };
        }

        foreach (var grant in _views?.Grants() ?? [])
            yield return grant;

        if (_userFeed is { } feed)
            yield return new Grant(_ => EndUserFeedAsync())
            {
                Topic = feed.Topic,
                Key = feed.Key,
                IsServerTracking = true,
            };

        if (_keys.Watched is { Keys.Length: > 0 } watched)
        {
            yield return new Grant(reason => RevokeAsync(SubscriptionKind.Keys, topic: null, reason))
            {
                Keys = watched.Keys,
                RecheckAsync = watched.Rejected is null ? null : timeout => RecheckKeysAsync(watched, timeout),
            };
        }
    }

    private async Task UpdateVisibilityAsync(string topic, JoinedTopic joined, CancellationToken timeout)
    {
        // Ask outside the call lock, so that a slow authorizer does not delay the client. Repeat if the answer is outdated by then.
        int authorizationVersion;
        do
        {
            authorizationVersion = Session.AuthorizationVersion;
            var isInvisible = await Session.IsInvisibleAsync(
                () => CallerOf(joined.JoinedBy, joined.IsServerTracked),
                topic,
                joined.Key!,
                joined.IsInvisible,
                timeout
            );
            if (isInvisible != joined.IsInvisible)
                await ExclusiveAsync(async () =>
                    authorizationVersion == Session.AuthorizationVersion && await TrySetInvisibleAsync(topic, joined, isInvisible)
                );
        } while (authorizationVersion != Session.AuthorizationVersion);
    }

    /// <returns>False if the connection has left the topic or joined it again.</returns>
    private async Task<bool> TrySetInvisibleAsync(string topic, JoinedTopic joined, bool isInvisible)
    {
        if (_topics.GetValueOrDefault(topic) != joined)
            return false;

        var changed = await Session.Registry.Connections.SetInvisibleAsync(topic, joined.Key!, _owner, isInvisible, _end.Token);
        (joined.IsInvisible, joined.Ref) = (isInvisible, changed.Ref ?? joined.Ref);
        return true;
    }

    private Task RevokeTopicAsync(string topic, string? key, Refusal reason)
    {
        // The tracker closes the connection of a banned key that is present. Doing the same gives one outcome, whichever is first.
        if (reason.Code == PresenceErrorCode.Banned && key is not null && _tracker.FindBan(topic, key) is { } ban)
        {
            Session.Close(SessionRegistry.Kicked(ban.Reason ?? ""));
            return Task.CompletedTask;
        }

        return RevokeAsync(SubscriptionKind.Presence, topic, reason);
    }

    // Ends whatever the connection has in the topic by now, or a client could escape by replacing its subscription during the check.
    private Task RevokeAsync(SubscriptionKind kind, string? topic, Refusal reason, bool keepsServerTracking = false) =>
        ExclusiveAsync(async () =>
        {
            Task ending;
            var (isSilent, mustReconnect) = (false, false);
            switch (kind)
            {
                case SubscriptionKind.Presence when _topics.TryGetValue(topic!, out var joined):
                    // A client that receives nothing from the topic does not know that the server tracks it.
                    isSilent = joined.IsServerTracked && !IsSubscribed(topic!, joined);

                    // The client cannot retry what the server has tracked, except by reconnecting.
                    mustReconnect = joined.IsServerTracked && !keepsServerTracking && reason.Code == PresenceErrorCode.Unavailable;
                    ending =
                        keepsServerTracking && joined.IsServerTracked
                            ? UnsubscribeAsync(topic!, joined)
                            : Task.WhenAll(EndListenerAsync(topic!), LeaveAsync(topic!, joined));
                    break;
                case SubscriptionKind.Messages when _listeners!.ContainsKey(topic!):
                    ending = EndListenerAsync(topic!);
                    break;
                case SubscriptionKind.Keys when _keys.Watched.Keys.Length > 0:
                    ending = _keys.WatchAsync(WatchedKeys.None);
                    break;
                default:
                    return false;
            }

            await ending;
            if (mustReconnect || (!isSilent && !await _client.ReportEndedAsync(kind, topic, reason)))
                Session.Close(reason);
            return true;
        });
}
