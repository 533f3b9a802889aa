using System.Security.Claims;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Components.Authorization;
using Microsoft.Extensions.Logging;
using PresenceTracker.Diagnostics;
using PresenceTracker.Errors;
using PresenceTracker.Owners;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Errors;

namespace PresenceTracker.Blazor;

/// <summary>
/// Joins and leaves topics on behalf of the user of a Blazor Server page. Inject it into components. <see cref="PresenceList"/> uses it
/// too. Thread-safe.
/// </summary>
/// <remarks>
/// <para>Presences live as long as the page's circuit. If its connection breaks, they leave after the leave grace, and are listed again
/// when it reconnects. If the page is closed, they leave immediately. Nothing is listed during prerendering or static rendering.</para>
/// <para>When the user is kicked, banned or no longer authorized, <see cref="Removed"/> is raised. The page stays out of the topic until it
/// is reloaded or calls <see cref="JoinAsync(string, string?, Meta?)"/>, and is allowed in again.</para>
/// <para>A join is retried while a shard restarts or the authorizer fails. If the node has stopped, the page continues without
/// presence.</para>
/// </remarks>
public sealed partial class CircuitPresence
{
    // Long enough for a crashed shard to restart.
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly Tracker _tracker;
    private readonly CircuitTable _circuits;
    private readonly PagesLoading _pages;
    private readonly AuthenticationStateProvider? _authentication;
    private readonly ILogger _logger;
    private readonly string _guestKey = $"guest-{RandomNumberGenerator.GetHexString(10, lowercase: true)}";

    private readonly Lock _gate = new();
    private Task _lastCall = Task.CompletedTask;

    // Accessed only inside ExclusiveAsync.
    private readonly Dictionary<string, CircuitTopic> _topics = new(StringComparer.Ordinal);
    private bool _isConnected;
    private bool _isClosed;

    internal CircuitPresence(
        Tracker tracker,
        CircuitTable circuits,
        PagesLoading pages,
        CircuitClient client,
        AuthenticationStateProvider? authentication,
        ILogger logger
    ) => (_tracker, _circuits, _pages, Client, _authentication, _logger) = (tracker, circuits, pages, client, authentication, logger);

    /// <summary>
    /// Raised when the page's user is removed from a topic, for example by a kick or a ban on any node, or is not allowed to join it. The
    /// arguments are the topic and the reason. Raised on any thread, so use <c>InvokeAsync</c> in a component. <see cref="PresenceList"/>
    /// shows the reason automatically.
    /// </summary>
    public event Action<string, string>? Removed;

    /// <summary>Raised with the topic when a page that was kicked is listed there again.</summary>
    internal event Action<string>? Rejoined;

    internal CircuitClient Client { get; }

    internal BackgroundTasks Background => _tracker.Background;

    /// <summary>
    /// Returns the default key: the authenticated user's <see cref="ClaimTypes.NameIdentifier"/> claim or, for an anonymous visitor, a name
    /// such as <c>guest-1f0c9a72be</c> that is different for each page load.
    /// </summary>
    /// <exception cref="InvalidOperationException">The user is authenticated but has no id.</exception>
    public async Task<string> GetKeyAsync()
    {
        var user = _authentication is null ? null : (await _authentication.GetAuthenticationStateAsync().ConfigureAwait(false)).User;
        return user?.Identities.Any(identity => identity.IsAuthenticated) != true
            ? _guestKey
            : user.FindFirst(ClaimTypes.NameIdentifier)?.Value
                ?? throw new InvalidOperationException(
                    $"The authenticated user has no id. Add the claim {nameof(ClaimTypes.NameIdentifier)}, or pass a key."
                );
    }

    /// <summary>
    /// Joins the topic under the given key, usually a user id, until you call <see cref="LeaveAsync"/> or the page closes. A repeated call
    /// replaces the metadata. A page can join many topics, each under one key.
    /// </summary>
    /// <param name="key">Null or empty for the result of <see cref="GetKeyAsync"/>.</param>
    /// <exception cref="LimitExceededException">The topic, key or meta is too long.</exception>
    /// <exception cref="InvalidOperationException">The page has already joined the topic under another key.</exception>
    public Task JoinAsync(string topic, string? key = null, Meta? meta = null) => AddHolderAsync(this, topic, key, meta ?? Meta.Empty);

    /// <summary>Joins the topic, and serializes <c>meta</c> to JSON as the user's metadata.</summary>
    /// <inheritdoc cref="JoinAsync(string, string?, Meta?)"/>
    public Task JoinAsync<TMeta>(string topic, string? key, TMeta meta) => JoinAsync(topic, key, _tracker.CreateMeta(meta));

    /// <summary>Leaves the topic immediately, unless a <see cref="PresenceList"/> component on the same page has also joined it.</summary>
    public Task LeaveAsync(string topic) => RemoveHolderAsync(this, topic);

    internal async Task<bool> HasUserIdAsync() =>
        _authentication is not null
        && (await _authentication.GetAuthenticationStateAsync().ConfigureAwait(false)).User is var user
        && user.Identities.Any(identity => identity.IsAuthenticated)
        && user.HasClaim(claim => claim.Type == ClaimTypes.NameIdentifier);

    /// <param name="holder">The component that keeps the page in the topic, or this object for a call from application code.</param>
    /// <param name="requestedMeta">Null keeps the meta that another holder has set, or uses an empty meta if there is none.</param>
    internal Task AddHolderAsync(object holder, string topic, string? key, Meta? requestedMeta)
    {
        ArgumentNullException.ThrowIfNull(topic);
        _tracker.Settings.CheckTopic(topic);
        if (requestedMeta is not null)
            _tracker.Settings.CheckMeta(requestedMeta);
        return ExclusiveAsync(async () =>
        {
            if (string.IsNullOrEmpty(key))
                key = await GetKeyAsync().ConfigureAwait(false);
            _tracker.Settings.CheckKey(key);
            if (_isClosed)
            {
                return;
            }

            var joined = _topics.GetValueOrDefault(topic);
            if (joined is not null && joined.Key != key)
            {
                if (joined.Holders.Any(other => other != holder))
                {
                    throw new InvalidOperationException($"This page has joined {topic} as {joined.Key}, and cannot also join as {key}.");
                }

                await EndAsync(joined).ConfigureAwait(false);
                joined = null;
            }

            var keepsOtherHoldersMeta =
                requestedMeta is null && joined?.MetaSetBy is { } setter && setter != holder && joined.Holders.Contains(setter);
            var meta = keepsOtherHoldersMeta ? joined!.Meta : requestedMeta ?? Meta.Empty;

            // Only an explicit JoinAsync rejoins after a removal. Components call this whenever their parameters are set.
            var isRejoin = holder == this && joined is { IsRemoved: true } or { IsUntracked: true };
            var isUnchanged = joined?.Holders.Contains(holder) == true && joined.Meta.StructurallyEquals(meta) && !isRejoin;
            joined ??= _topics[topic] = new CircuitTopic(topic, key);
            if (isRejoin)
            {
                // The kick may not have been reported for the old connection id yet, and must not remove the page again.
                joined.RenewConnectionId();
                joined.IsRemoved = joined.IsUntracked = joined.IsReplaced = false;
            }

            joined.Holders.Add(holder);
            joined.Meta = meta;
            if (!keepsOtherHoldersMeta)
                joined.MetaSetBy = requestedMeta is null ? null : holder;
            await (isUnchanged ? Task.CompletedTask : TrackPresenceAsync(joined)).ConfigureAwait(false);
        });
    }

    internal Task RemoveHolderAsync(object holder, string topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return ExclusiveAsync(async () =>
        {
            if (_topics.GetValueOrDefault(topic) is { } joined && joined.Holders.Remove(holder) && joined.Holders.Count == 0)
            {
                await EndAsync(joined).ConfigureAwait(false);
            }
        });
    }

    /// <summary>Records, during prerendering, that the page will join the topic once its circuit starts.</summary>
    internal async Task ExpectJoinAsync(string topic, string? key) =>
        _pages.Begin(topic, string.IsNullOrEmpty(key) ? await GetKeyAsync() : key);

    /// <summary>The reason to display when a page loses access to a topic. For a ban, it is the moderator's text, as for a kick.</summary>
    internal string TextOf(Refusal revoked, string topic, string? key) =>
        revoked.Code == PresenceErrorCode.Banned && key is not null && _tracker.FindBan(topic, key) is { } ban
            ? ban.Reason ?? ""
            : revoked.Message;

    internal Task ConnectedAsync() =>
        ExclusiveAsync(async () =>
        {
            _isConnected = true;
            foreach (var joined in _topics.Values.Where(joined => !joined.IsUntracked).ToList())
            {
                var previousConnectionId = joined.ConnectionId;
                joined.RenewConnectionId();
                await TrackPresenceAsync(joined).ConfigureAwait(false);
                await UntrackPresenceAsync(joined, previousConnectionId).ConfigureAwait(false);
            }
        });

    /// <summary>Handles the page being kicked from the topic.</summary>
    internal Task RemovedAsync(CircuitTopic joined, PresenceErrorCode code, string reason) =>
        ExclusiveAsync(async () =>
        {
            if (_topics.GetValueOrDefault(joined.Topic) == joined)
            {
                // The page may have reconnected since the kick, and be listed under a new connection id.
                await UntrackPresenceAsync(joined, joined.ConnectionId).ConfigureAwait(false);
                Remove(joined, code, reason);
            }
        });

    internal Task DisconnectedAsync(TimeSpan silence = default) =>
        ExclusiveAsync(() =>
        {
            _isConnected = false;
            foreach (var joined in _topics.Values)
            {
                _tracker.ConnectionTimedOut(joined.ConnectionId, silence);
            }

            return Task.CompletedTask;
        });

    /// <summary>Leaves all topics because the page was closed or did not reconnect in time. Later calls have no effect.</summary>
    internal Task ClosedAsync() =>
        ExclusiveAsync(async () =>
        {
            _isClosed = true;
            foreach (var joined in _topics.Values.ToList())
            {
                await EndAsync(joined).ConfigureAwait(false);
            }
        });

    private async Task TrackPresenceAsync(CircuitTopic joined)
    {
        if (!_isConnected || joined.IsRemoved)
        {
            return;
        }

        var (topic, key) = (joined.Topic, joined.Key);
        var subscribing = Client.SubscribeAsync(
            joined,
            topic,
            key,
            revoked =>
                revoked.Code == PresenceErrorCode.Unavailable
                    ? ExclusiveAsync(() => UntrackAndRetryAsync(joined))
                    : RemovedAsync(joined, revoked.Code, TextOf(revoked, topic, key)),
            timeout => UpdateVisibilityAsync(joined, timeout)
        );
        if (await subscribing.ConfigureAwait(false) is { } refusal)
        {
            if (refusal.Code == PresenceErrorCode.Unavailable)
            {
                await UntrackAndRetryAsync(joined).ConfigureAwait(false);
                return;
            }

            await UntrackPresenceAsync(joined, joined.ConnectionId).ConfigureAwait(false);
            Remove(joined, refusal.Code, refusal.Message);
            return;
        }

        _circuits.Add(this, joined);
        try
        {
            joined.IsUntracked = false;
            await Client.TrackAsync(joined).ConfigureAwait(false);
            _pages.End(joined.Topic, joined.Key);
            if (joined.ReportedReason is not null)
            {
                joined.ReportedReason = null;
                Rejoined?.Invoke(joined.Topic);
            }
        }
        catch (Exception failure)
            when (failure is ShardUnavailableException { IsForGood: false } or LimitExceededException { IsTemporary: true })
        {
            _tracker.Background.Observe(nameof(CircuitPresence), RetryTrackAsync(joined));
        }
        catch (PresenceRefusedException failed) when (failed.Code == PresenceErrorCode.Unavailable)
        {
            await UntrackAndRetryAsync(joined).ConfigureAwait(false);
        }
        catch (PresenceRefusedException refused)
        {
            await UntrackPresenceAsync(joined, joined.ConnectionId).ConfigureAwait(false);
            Remove(joined, refused.Code, TextOf(Refusal.Of(refused), topic, key));
        }
        catch (PresenceException failure)
        {
            NotListed(failure, LogText.Escape(joined.Key), LogText.Escape(joined.Topic));
        }
    }

    private Task UpdateVisibilityAsync(CircuitTopic joined, CancellationToken timeout) =>
        ExclusiveAsync(async () =>
        {
            var isInvisible = await Client.IsInvisibleAsync(joined, timeout).ConfigureAwait(false);
            var owner = Owner.Connection(joined.ConnectionId);
            await _tracker.SetInvisibleAsync(joined.Topic, joined.Key, owner, isInvisible, timeout).ConfigureAwait(false);
        });

    /// <summary>Unlists the page until the authorizer works again, because the user may have become invisible or lost access.</summary>
    private async Task UntrackAndRetryAsync(CircuitTopic joined)
    {
        await UntrackPresenceAsync(joined, joined.ConnectionId).ConfigureAwait(false);
        if (!joined.IsUntracked)
            _tracker.Background.Observe(nameof(CircuitPresence), RetryTrackAsync(joined));
    }

    private async Task RetryTrackAsync(CircuitTopic joined)
    {
        if (joined.IsRetryScheduled || Client.IsDisposed)
            return;

        joined.IsRetryScheduled = true;
        await Task.Delay(RetryAfter).ConfigureAwait(false);
        await ExclusiveAsync(() =>
            {
                joined.IsRetryScheduled = false;
                return _topics.GetValueOrDefault(joined.Topic) == joined ? TrackPresenceAsync(joined) : Task.CompletedTask;
            })
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Leaves the topic. If the user is loading another page that will join it, the key stays listed for the leave grace.
    /// </summary>
    private Task EndAsync(CircuitTopic joined)
    {
        _topics.Remove(joined.Topic);
        Client.Unsubscribe(joined);
        if (!_pages.Contains(joined.Topic, joined.Key))
        {
            return UntrackPresenceAsync(joined, joined.ConnectionId);
        }

        _circuits.Remove(joined.ConnectionId);
        _tracker.ConnectionLost(joined.ConnectionId);
        return Task.CompletedTask;
    }

    private void Remove(CircuitTopic joined, PresenceErrorCode code, string reason)
    {
        (joined.IsRemoved, joined.RemovalCode) = (true, code);
        Client.Unsubscribe(joined);

        // Report each reason once, or a Removed handler that rejoins would loop for as long as a ban lasts.
        if (joined.ReportedReason == reason)
            return;

        joined.ReportedReason = reason;

        // Raised outside ExclusiveAsync, because a handler that waits for another call to this object would deadlock.
        _tracker.Background.Observe(nameof(CircuitPresence), Task.Run(() => Removed?.Invoke(joined.Topic, reason)));
    }

    private async Task UntrackPresenceAsync(CircuitTopic joined, string connectionId)
    {
        _circuits.Remove(connectionId);
        try
        {
            await _tracker.UntrackAsync(joined.Topic, joined.Key, Owner.Connection(connectionId)).ConfigureAwait(false);
        }
        catch (PresenceException)
        {
            // If the shard is restarting, this removes the presence afterwards. If the tracker has stopped, nothing is left to remove.
            _tracker.ConnectionLost(connectionId);
        }
    }

    /// <summary>Runs calls one at a time, in arrival order.</summary>
    private Task ExclusiveAsync(Func<Task> call)
    {
        lock (_gate)
        {
            return _lastCall = AfterAsync(_lastCall, call);
        }
    }

    private static async Task AfterAsync(Task before, Func<Task> call)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await call().ConfigureAwait(false);
    }

    [LoggerMessage(3401, LogLevel.Warning, "Failed to add the user {Key} of a Blazor page to topic {Topic}")]
    private partial void NotListed(Exception failure, string key, string topic);
}
