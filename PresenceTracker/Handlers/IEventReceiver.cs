using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Where an <see cref="EventReporter"/> delivers events. Calls for different shards run concurrently.</summary>
internal interface IEventReceiver
{
    /// <param name="isRetry">Whether the events replace dropped ones, so that one attempt is enough.</param>
    /// <returns>False if the events were dropped.</returns>
    Task<bool> SendAsync(IReadOnlyList<HandlerEvent> events, bool isRetry, CancellationToken cancellationToken);

    /// <param name="isRetry">Whether it replaces a dropped reset, so that one attempt is enough.</param>
    /// <returns>False if the reset was dropped.</returns>
    Task<bool> ResetAsync(DateTimeOffset before, bool isRetry, CancellationToken cancellationToken);
}
