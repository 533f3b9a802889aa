using Microsoft.Extensions.Caching.Memory;
using PresenceTracker.Protocol.Identity;
using PresenceTracker.Protocol.Presences;
using PresenceTracker.SignalR.Sessions;

namespace PresenceTracker.Blazor;

/// <summary>
/// Tracks the keys for which a server has just rendered a page that will join a topic. A browser requests the next page before it closes
/// the current one, so this distinguishes a reload from a closed tab: a user who reloads does not leave. Thread-safe.
/// </summary>
internal sealed class PagesLoading : IDisposable
{
    // The browser closes the old page when the new response starts to arrive. This allows for a slow connection.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);

    // How long a silent node can delay a page.
    private static readonly TimeSpan NotifyTimeout = TimeSpan.FromMilliseconds(500);

    // Bounded, because any client can request pages. If the cache is full, a reload looks like a closed tab and causes a leave.
    private readonly MemoryCache _loading = new(new MemoryCacheOptions { SizeLimit = 10_000 });
    private readonly Tracker _tracker;
    private readonly NodeQueries<Loading> _queries;

    public PagesLoading(Tracker tracker)
    {
        (_tracker, _queries) = (tracker, new(tracker, "presence:pages", Record));
        tracker.Background.Observe(nameof(PagesLoading), _queries.StartAsync());
    }

    /// <summary>Completes when the nodes of the key's current pages know of the new one, so that they do before the browser.</summary>
    public async Task BeginAsync(string topic, string key)
    {
        var notifying = NotifyOtherNodesAsync(Record(new(topic, key)));
        _tracker.Background.Observe(nameof(PagesLoading), notifying);
        await notifying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public bool Contains(string topic, string key) => _loading.TryGetValue((topic, key), out _);

    public void End(string topic, string key) => _loading.Remove((topic, key));

    public void Dispose() => _loading.Dispose();

    private static bool IsOfPage(Presence presence) =>
        presence.Owner.StartsWith($"connection:{CircuitClient.IdPrefix}", StringComparison.Ordinal);

    private Loading Record(Loading page)
    {
        _loading.Set((page.Topic, page.Key), true, new MemoryCacheEntryOptions { Size = 1, AbsoluteExpirationRelativeToNow = WaitTimeout });
        return page;
    }

    private async Task NotifyOtherNodesAsync(Loading page)
    {
        var nodes = _tracker.List(page.Topic).GetByKey(page.Key).Where(IsOfPage).Select(presence => presence.Node).Distinct();
        var answers = nodes.Where(IsRunningPeer).Select(node => _queries.AskAsync(node, page, NotifyTimeout, CancellationToken.None));
        await Task.WhenAll(answers).ConfigureAwait(false);
    }

    // The users of a node that has stopped stay listed while they load their pages from the others.
    private bool IsRunningPeer(NodeId node) =>
        node.Address != _tracker.Self.Address && _tracker.Nodes.Any(peer => peer.Node == node && peer.State == NodeState.Up);

    private sealed record Loading(string Topic, string Key) : NodeQuery;
}
