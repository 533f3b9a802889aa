using PresenceTracker.Subscriptions;

namespace PresenceTracker.Handlers;

/// <summary>Where an <see cref="EventReporter"/> delivers events. Calls for different shards run concurrently.</summary>
internal interface IEventReceiver
{
    /// <summary>The number of events delivered so far, including those of unfinished calls.</summary>
    long DeliveredCount { get; }

    /// <summary>Receives each diff of the application's topics before its events can be sent, whichever node sends them.</summary>
    void Observe(TopicDiff diff) { }

    /// <param name="isRetry">Whether the events replace ones whose delivery failed, so that one attempt is enough.</param>
    Task<BatchResult> SendAsync(IReadOnlyList<HandlerEvent> events, bool isRetry, CancellationToken cancellationToken);

    /// <summary>Asks the webhook or handler to discard what was reported before this time. A join for every presence follows.</summary>
    /// <param name="isRetry">Whether it replaces a reset whose delivery failed, so that one attempt is enough.</param>
    /// <returns>False if the reset could not be delivered.</returns>
    Task<bool> ResetAsync(DateTimeOffset before, bool isRetry, CancellationToken cancellationToken);
}

/// <summary>The indexes of the events of a batch that were not delivered.</summary>
/// <param name="Postponed">The events that must come again: each that a handler will retry, and the later ones of its key.</param>
/// <param name="Dropped">The events whose retries have run out.</param>
internal sealed record BatchResult(IReadOnlyList<int> Postponed, IReadOnlyList<int> Dropped);
