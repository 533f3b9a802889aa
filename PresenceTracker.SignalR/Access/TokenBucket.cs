using System.Globalization;

namespace PresenceTracker.SignalR.Access;

/// <summary>A token bucket rate limiter that needs no timer. Not thread-safe.</summary>
internal sealed class TokenBucket(int burst, double perSecond)
{
    private double _tokens = burst;
    private TimeSpan _filledAt;

    /// <summary>The error for a request that found the bucket empty.</summary>
    public LimitExceededException Exceeded(string limit, string options) =>
        new(limit, "one more", string.Create(CultureInfo.InvariantCulture, $"at most {burst} at once and {perSecond} per second"), options)
        {
            IsTemporary = true,
            Code = PresenceErrorCode.RateLimited,
        };

    /// <param name="now">On a monotonic clock.</param>
    /// <param name="count">A request for more than the burst succeeds if the bucket is full, and makes the balance negative.</param>
    /// <param name="delay">How long the server has left requests unread. The tokens of that time are kept in addition to the burst.</param>
    public bool TryTake(TimeSpan now, int count = 1, TimeSpan delay = default)
    {
        _tokens = Math.Min(burst + (delay.TotalSeconds * perSecond), _tokens + ((now - _filledAt).TotalSeconds * perSecond));
        _filledAt = now;
        if (_tokens < Math.Min(count, burst))
        {
            return false;
        }

        _tokens -= count;
        return true;
    }
}
