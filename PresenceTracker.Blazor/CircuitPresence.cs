using System.Collections.Concurrent;
using System.Security.Claims;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using PresenceTracker.Blazor.Client;
using PresenceTracker.Diagnostics;
using PresenceTracker.Errors;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Client;
using PresenceTracker.SignalR.Errors;
using PresenceTracker.SignalR.Sessions;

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
    private readonly PagesLoading _pages;
    private readonly ILogger _logger;
    private readonly string _guestKey = $"guest-{RandomNumberGenerator.GetHexString(10, lowercase: true)}";
    private readonly ConcurrentDictionary<string, CircuitTopic> _topics = new(concurrencyLevel: 1, capacity: 3, StringComparer.Ordinal);

    internal CircuitPresence(Tracker tracker, PagesLoading pages, CircuitClient client, ILogger logger) =>
        (Tracker, _pages, Client, _logger) = (tracker, pages, client, logger);

    /// <summary>
    /// Raised when the page's user is removed from a topic, for example by a kick or a ban on any node, or is not allowed to join it. The
    /// arguments are the topic and the reason. Raised on any thread, so use <c>InvokeAsync</c> in a component. <see cref="PresenceList"/>
    /// shows the reason automatically.
    /// </summary>
    public event Action<string, string>? Removed;

    internal Tracker Tracker { get; }

    internal CircuitClient Client { get; } // The page's user, and the session that owns its presences.

    internal string DefaultKey => Client.Caller.UserId ?? _guestKey;

    internal TopicQueues Queues { get; } = new();

    internal PendingJoins Joins { get; } = new(); // Work that may end in a join. The page's sends and listens wait for it.

    /// <summary>The client for the page's views and messages, whose rights change when the page joins or gets another user.</summary>
    internal PresenceHubClient? HubClient
    {
        get;
        set
        {
            if (field is not null)
                Client.SignedIn -= field.OnUserChanged;
            field = value;
            if (field is not null)
                Client.SignedIn += field.OnUserChanged;
        }
    }

    internal BackgroundTasks Background => Tracker.Background;

    /// <summary>
    /// Returns the default key: the authenticated user's ID (see <c>PresenceHubOptions.UseUserId</c>) or, for an anonymous visitor, a name
    /// such as <c>guest-1f0c9a72be</c> that is different for each page load.
    /// </summary>
    /// <exception cref="InvalidOperationException">The user is authenticated but has no id.</exception>
    public async Task<string> GetKeyAsync()
    {
        var caller = await Client.ReadUserAsync().ConfigureAwait(false);
        return caller.User?.Identities.Any(identity => identity.IsAuthenticated) != true
            ? _guestKey
            : caller.UserId
                ?? throw new InvalidOperationException(
                    $"The authenticated user has no id. Add the claim {nameof(ClaimTypes.NameIdentifier)}, call UseUserId, or pass a key."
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
    public Task JoinAsync<TMeta>(string topic, string? key, TMeta meta) => JoinAsync(topic, key, Tracker.CreateMeta(meta));

    /// <summary>Leaves the topic immediately, unless a <see cref="PresenceList"/> component on the same page has also joined it.</summary>
    public Task LeaveAsync(string topic) => RemoveHolderAsync(this, topic);

    /// <summary>Joins for a holder: a component, or this object for application code. The page leaves with its last holder.</summary>
    internal Task AddHolderAsync(object holder, string topic, string? key, Meta? requestedMeta)
    {
        ArgumentNullException.ThrowIfNull(topic);
        Tracker.Settings.CheckTopic(topic);
        if (requestedMeta is not null)
            Tracker.Settings.CheckMeta(requestedMeta);
        return Queues.RunAsync(topic, async () =>
        {
            // Refresh the signed-in user only if this call changes something: the read can query a database or cause another render.
            var joined = _topics.GetValueOrDefault(topic);
            if (string.IsNullOrEmpty(key))
                key = await GetKeyAsync().ConfigureAwait(false);
            else if (joined?.Key != key || joined.IsChangedBy(holder, requestedMeta))
                await Client.ReadUserAsync().ConfigureAwait(false);
            Tracker.Settings.CheckKey(key);

            // A component that still names the former user stays out, instead of failing the page.
            if (joined?.Key != key && key != DefaultKey && (holder as ComponentPresence)?.FormerKey == key)
                return;

            if (joined is { IsOfFormerUser: true } && (joined.Key != key || key == DefaultKey))
            {
                await EndForAllHoldersAsync(topic, joined, holder).ConfigureAwait(false);
                joined = null;
            }
            else if (joined is not null && joined.Key != key)
            {
                if (joined.Holders.Any(other => other != holder))
                {
                    throw new InvalidOperationException($"This page has joined {topic} as {joined.Key}, and cannot also join as {key}.");
                }

                await EndAsync(topic).ConfigureAwait(false);
                joined = null;
            }

            joined ??= _topics[topic] = new CircuitTopic(this, topic, key);
            joined.AddHolder(holder, requestedMeta);
            await joined.TrackOrShedAsync().ConfigureAwait(false);
        });
    }

    internal Task RemoveHolderAsync(object holder, string topic)
    {
        ArgumentNullException.ThrowIfNull(topic);
        return RunAsync(topic, joined =>
        {
            joined.Holders.Remove(holder);
            return EndUnlessHeldAsync(topic, joined);
        });
    }

    /// <summary>Removes a disposed component, but keeps the user listed until the router's next page has had time to join.</summary>
    internal Task HandOverAsync(ComponentPresence holder, string topic)
    {
        if (!Client.IsConnected)
            return RemoveHolderAsync(holder, topic);

        var removing = RunAsync(topic, joined =>
        {
            joined.Holders.Remove(holder);
            joined.HandedOverBy = holder;
            return joined.IsListed && !IsExpectedBack(topic, joined.Key) ? Task.CompletedTask : EndUnlessHeldAsync(topic, joined);
        });
        Background.Observe(nameof(CircuitPresence), EndLaterAsync());
        return removing;

        async Task EndLaterAsync()
        {
            // Continues on the dispatcher, so never in the middle of the render that starts the next page's joins.
            await Task.Delay(PresenceViewSource.HandoverTime, Tracker.SystemClock);
            await Joins.WaitAsync(topic: null);
            if (!Client.IsDisposed)
                await RunAsync(topic, joined => joined.HandedOverBy == holder ? EndUnlessHeldAsync(topic, joined) : Task.CompletedTask);
        }
    }

    internal CircuitTopic? Find(string topic) => _topics.GetValueOrDefault(topic);

    /// <summary>Call it within <see cref="Queues"/>, which runs the steps of each topic one at a time.</summary>
    internal bool IsListedIn(string topic) => Find(topic)?.IsListed == true;

    /// <summary>Records, during prerendering, that a new page will join. The page that it replaces then leaves with a grace.</summary>
    internal async Task ExpectJoinAsync(string topic, string? key) =>
        await _pages.BeginAsync(topic, string.IsNullOrEmpty(key) ? await GetKeyAsync() : key);

    /// <summary>The reason to display when a page loses access to a topic. For a ban, it is the moderator's text, as for a kick.</summary>
    internal string TextOf(Refusal revoked, string topic, string? key) =>
        revoked.Code == PresenceErrorCode.Banned && key is not null && Tracker.FindBan(topic, key) is { } ban
            ? ban.Reason ?? ""
            : revoked.Message;

    /// <summary>The circuit has connected or reconnected. Sends the joins and metas that had to wait for a connection.</summary>
    internal async Task ConnectedAsync()
    {
        var resuming = Client.OnConnectedAsync();
        foreach (var topic in _topics.Keys)
            Joins.Add(topic, resuming);
        await resuming.ConfigureAwait(false);
        await Task.WhenAll(_topics.Keys.Select(topic => RunAsync(topic, joined => joined.TrackIfPendingAsync()))).ConfigureAwait(false);
    }

    /// <summary>Leaves all topics because the page was closed or did not reconnect in time.</summary>
    internal Task ClosedAsync()
    {
        var leaving = Task.WhenAll(_topics.Keys.Select(topic => Queues.RunAsync(topic, () => EndAsync(topic))));

        // Those leaves can be queued behind a slow join, so end the presences directly too, unless they get a leave grace.
        Client.Dispose();
        Client.Revoke(spec => spec.Owner is not null && !IsExpectedBack(spec.Topic!, spec.Key!), Refusal.ConnectionClosed);
        return leaving;
    }

    internal void OnListed(string topic, string key) => _pages.End(topic, key);

    // Raised outside the topic's queue, because a handler that waits for another call to this object would deadlock.
    internal void OnRemoved(string topic, string reason) =>
        Background.Observe(nameof(CircuitPresence), Task.Run(() => PageUpdates.Run(() => Removed?.Invoke(topic, reason))));

    [LoggerMessage(3401, LogLevel.Warning, "Failed to add the user {Key} of a Blazor page to topic {Topic}")]
    internal partial void NotListed(Exception failure, string key, string topic);

    private Task RunAsync(string topic, Func<CircuitTopic, Task> step) =>
        Queues.RunAsync(topic, () => Find(topic) is { } joined ? step(joined) : Task.CompletedTask);

    // The user is loading another page that will join the topic, or is moving to another node. Blazor retains only 100 disconnected
    // circuits by default, so it closes most of those that a shutdown disconnects.
    private bool IsExpectedBack(string topic, string key) =>
        _pages.Contains(topic, key) || ((Tracker.Lifecycle.IsDraining || Tracker.Lifecycle.IsClosing) && !Client.IsConnected);

    // The holders follow a change of the user one at a time, and the others must not keep the first from joining.
    private Task EndForAllHoldersAsync(string topic, CircuitTopic joined, object first)
    {
        foreach (var component in joined.Holders.OfType<ComponentPresence>())
            component.FormerKey = joined.Key;
        if (first != this && joined.Holders.Contains(this) && joined.Removal is null)
            OnRemoved(topic, "The page's user has changed.");
        return EndAsync(topic);
    }

    private Task EndUnlessHeldAsync(string topic, CircuitTopic joined) => joined.Holders.Count == 0 ? EndAsync(topic) : Task.CompletedTask;

    private Task EndAsync(string topic) =>
        _topics.TryRemove(topic, out var joined) ? joined.LeaveAsync(withGrace: IsExpectedBack(topic, joined.Key)) : Task.CompletedTask;
}
