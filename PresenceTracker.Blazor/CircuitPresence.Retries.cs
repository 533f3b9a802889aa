namespace PresenceTracker.Blazor;

// Lets a component repeat a join that the server has rejected.
public sealed partial class CircuitPresence
{
    /// <returns>Why the page was rejected by the topic or removed from it; null if it was not, or is listed again.</returns>
    internal async Task<(string Reason, bool CanRetry)?> GetRemovalAsync(string topic)
    {
        (string, bool)? removal = null;
        await ExclusiveAsync(() =>
        {
            if (_topics.GetValueOrDefault(topic) is { ReportedReason: not null } joined)
                removal = (joined.ReportedReason, CanRetry(joined));
            return Task.CompletedTask;
        });
        return removal;
    }

    /// <param name="key">Null or empty for the current user's id. Nothing is joined if the user has changed since the rejection.</param>
    internal Task RetryJoinAsync(string topic, string? key) =>
        ExclusiveAsync(async () =>
        {
            var currentKey = string.IsNullOrEmpty(key) ? await GetKeyAsync().ConfigureAwait(false) : key;
            if (
                _isConnected
                && _topics.GetValueOrDefault(topic) is { IsRemoved: true } joined
                && joined.Key == currentKey
                && CanRetry(joined)
            )
            {
                joined.RenewConnectionId();
                joined.IsRemoved = joined.IsUntracked = false;
                await TrackPresenceAsync(joined).ConfigureAwait(false);
            }
        });

    // A user who was kicked, banned, replaced or signed out stays out until the page is reloaded.
    private static bool CanRetry(CircuitTopic joined) =>
        joined.RemovalCode is PresenceErrorCode.Forbidden or PresenceErrorCode.LimitExceeded;
}
