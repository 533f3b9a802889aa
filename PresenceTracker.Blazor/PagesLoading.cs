using Microsoft.Extensions.Caching.Memory;

namespace PresenceTracker.Blazor;

/// <summary>
/// Tracks the keys for which this server has just rendered a page that will join a topic. A browser requests the next page before it closes
/// the current one, so this distinguishes a reload from a closed tab: a user who reloads does not leave. Thread-safe.
/// </summary>
internal sealed class PagesLoading : IDisposable
{
    // The browser closes the old page when the new response starts to arrive. This allows for a slow connection.
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(10);

    // Bounded, because any client can request pages. If the cache is full, a reload looks like a closed tab and causes a leave.
    private readonly MemoryCache _loading = new(new MemoryCacheOptions { SizeLimit = 10_000 });

    public void Begin(string topic, string key) =>
        _loading.Set((topic, key), true, new MemoryCacheEntryOptions { Size = 1, AbsoluteExpirationRelativeToNow = WaitTimeout });

    public bool Contains(string topic, string key) => _loading.TryGetValue((topic, key), out _);

    public void End(string topic, string key) => _loading.Remove((topic, key));

    public void Dispose() => _loading.Dispose();
}
