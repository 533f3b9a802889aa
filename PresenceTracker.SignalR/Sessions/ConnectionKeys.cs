using System.Collections.Immutable;
using PresenceTracker.SignalR.Feeds;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions;

/// <summary>
/// Handles a connection's requests about keys (user ids) across all topics: one-off lookups, and the list of keys that it watches, such as
/// its friends. <c>session.CallAsync</c> runs each request: first its function that asks the application's authorizer, then the one that
/// reads, or opens a feed (a stream of changes to the client). Each run is an <c>Attempt</c>, repeated when access changes. Thread-safe.
/// </summary>
internal sealed class ConnectionKeys(ClientSession session, IFeedClient client)
{
    private volatile Parts? _parts;

    /// <summary>A client sends a long list in several calls (parts). These are the keys so far; empty after the last part.</summary>
    public IReadOnlyList<string> EarlierParts => _parts?.Keys ?? [];

    /// <summary>Looks up a value for each key, if the client may watch them all. A key hidden from the client gets the default.</summary>
    /// <param name="read">Receives the distinct keys. Hidden ones are replaced by random ones, to look like unknown users.</param>
    public async Task<IReadOnlyDictionary<string, T>> LookUpAsync<T>(
        IReadOnlyCollection<string> keys,
        Func<IReadOnlyCollection<string>, CancellationToken, Task<IReadOnlyDictionary<string, T>>> read
    )
    {
        CheckLimits(keys, keys?.Count ?? 0);
        string[] distinct = [.. keys!.Distinct()];
        var request = new RequestCall(
            Topic: null,
            async (_, token) => await AuthorizeAllAsync(keys!, token).ConfigureAwait(false),
            Reads: true,
            async token =>
            {
                await session.Tracker.Ready.WaitAsync(token).ConfigureAwait(false);
                var found = await read(Array.ConvertAll(distinct, session.HiddenKeys.Current.Disguise), token).ConfigureAwait(false);
                return distinct.ToDictionary(key => key, key => found.GetValueOrDefault(key)!);
            }
        );
        return (IReadOnlyDictionary<string, T>)(await session.CallAsync(new(SlotKind.Requests), request).ConfigureAwait(false))!;
    }

    public Task<IReadOnlyDictionary<string, T>> LookUpAsync<T>(IReadOnlyCollection<string> keys, Func<string, T> read) =>
        LookUpAsync(keys, (visible, _) => Task.FromResult<IReadOnlyDictionary<string, T>>(visible.ToDictionary(key => key, read)));

    /// <summary>Watches these keys and no others. The authorizer must allow all of them.</summary>
    public Task WatchAsync(IReadOnlyCollection<string> keys)
    {
        CheckLimits(keys, keys?.Count ?? 0);
        string[] all = [.. keys!];
        Array.ForEach(all, session.Tracker.Settings.CheckKey);
        return SubscribeAsync(all, (_, token) => AuthorizeAllAsync(all, token));
    }

    /// <summary>Receives one part of a list. The last part replaces the watched keys with those that the authorizer allows.</summary>
    public Task WatchAsync(IReadOnlyCollection<string> keys, int offset, int total)
    {
        CheckLimits(keys, total);
        var parts = offset == 0 ? new Parts([], total) : _parts;
        if (parts is null || parts.Keys.Count != offset || parts.Total != total || keys.Count > total - offset)
        {
            var invalid = $"Invalid part: {keys.Count} keys at offset {offset} of {total}.";
            throw Refusal.Invalid($"{invalid} Send the parts in order from offset 0, with the same total.").ToException();
        }

        foreach (var key in keys)
            session.Tracker.Settings.CheckKey(key);
        var received = parts.Keys.AddRange(keys);
        _parts = received.Count < total ? new Parts(received, total) : null;
        if (received.Count < total)
            return Task.CompletedTask;

        string[] all = [.. received.Distinct()];
        return SubscribeAsync(all, (attempt, token) => session.RejectedKeys.FindAsync(all, attempt, token));
    }

    private void CheckLimits(IReadOnlyCollection<string>? keys, int total)
    {
        ArgumentNullException.ThrowIfNull(keys);
        session.Limits.TakeCall(); // Throws if the client exceeds its rate limit.
        SessionLimits.CheckCount("keys of a connection", total, session.Registry.Options.KeysMax, nameof(PresenceHubOptions.KeysMax));
        if (keys.Contains(null!))
            throw Refusal.Invalid("The list of keys must not contain null.").ToException();
    }

    private async Task<AuthorizerAnswer> AuthorizeAllAsync(IReadOnlyCollection<string> keys, CancellationToken token) =>
        await session.Policy.CheckKeysAsync(session.Requester, keys, token).ConfigureAwait(false) is { } refusal
            ? throw refusal.ToException()
            : AuthorizerAnswer.Empty;

    private async Task SubscribeAsync(string[] keys, Func<Attempt, CancellationToken, Task<AuthorizerAnswer>> authorize)
    {
        var source = new FeedSource((attempt, _) => OpenAsync(keys, attempt)) { Authorize = authorize };
        SessionCall call = keys.Length == 0 ? new UnsubscribeCall() : new SubscribeCall(new(Topic: null) { List = source });
        if (await session.CallAsync(new(SlotKind.Friends), call).ConfigureAwait(false) is Grant { List: Feed feed })
            await feed.RejectedKeysSent.ConfigureAwait(false); // The client gets the report before the reply to its call.
    }

    private async Task<ITopicFollower> OpenAsync(string[] keys, Attempt attempt)
    {
        var (rejected, source) = (attempt.Answer.Omitted, new PresenceSource(client, session.Outbox));
        var allowed = rejected.IsEmpty ? keys : [.. keys.Except(rejected.Keys)];
        var feed = allowed.Length == 0 ? null : new KeyFeed(session.Tracker, allowed, source, session.HiddenKeys);

        // On a node that is not ready, the feed subscribes later, so that the call does not wait.
        if (feed is not null && session.Tracker.Ready.IsCompleted)
            await feed.SubscribeAsync().ConfigureAwait(false);
        // Call is null when the session rechecks access by itself. Even an empty report is then sent, to clear earlier rejections.
        return new Feed(feed, source, attempt.Call is null || !rejected.IsEmpty ? rejected : null);
    }

    private sealed record Parts(ImmutableList<string> Keys, int Total);

    /// <summary>Sends the client the rejected keys, then which of the allowed keys are online, and each change.</summary>
    /// <remarks><c>rejected</c> is null to send no report. <c>keys</c> is null if no key is allowed; the state is then empty.</remarks>
    private sealed class Feed(KeyFeed? keys, PresenceSource source, ImmutableDictionary<string, Refusal>? rejected) : ITopicFollower
    {
        public Task RejectedKeysSent { get; private set; } = Task.CompletedTask;

        public void Start()
        {
            if (rejected is not null)
                RejectedKeysSent = source.SendAsync(FeedMessage.KeysRejected(rejected));
            if (keys is null)
                RejectedKeysSent = source.SendAsync(FeedMessage.KeysState([]));
            keys?.Start();
        }

        public Task EndAsync() => keys?.EndAsync() ?? source.EndAsync();
    }
}
