using Microsoft.Extensions.Caching.Memory;
using PresenceTracker.Load;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// The message rate limiters of HTTP callers. When the table is full, the least recently used start over with a full bucket. Thread-safe.
/// </summary>
internal sealed class HttpSenders(PresenceHubOptions options, TimeProvider time) : IDisposable
{
    public static readonly int BytesMax = MemoryBudget.Fit(20 * 1024 * 1024);

    private const int LimiterBytes = 400;

    private static readonly TimeSpan IdleExpiration = TimeSpan.FromMinutes(5);

    private readonly MemoryCache _limiters = new(new MemoryCacheOptions { SizeLimit = BytesMax, TrackStatistics = true });

    public long Bytes => _limiters.GetCurrentStatistics()?.CurrentEstimatedSize ?? 0;

    /// <summary>The rate limiter of the user or, for an anonymous caller, of the IP address.</summary>
    public MessageRateLimiter LimiterOf(PresenceCaller caller, HttpContext context) =>
        LimiterOf((object?)caller.UserId ?? context.Connection.RemoteIpAddress ?? (object)"");

    /// <param name="sender">A user id, or the IP address of an anonymous caller.</param>
    public MessageRateLimiter LimiterOf(object sender)
    {
        lock (_limiters)
        {
            return _limiters.GetOrCreate(sender, entry =>
            {
                (entry.Size, entry.SlidingExpiration) = (LimiterBytes + (sizeof(char) * ((sender as string)?.Length ?? 0)), IdleExpiration);
                return new MessageRateLimiter(options, time);
            })!;
        }
    }

    public void Dispose() => _limiters.Dispose();
}
