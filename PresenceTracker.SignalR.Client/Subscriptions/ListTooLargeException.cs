using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// The client's own rejection of a list that keeps costing its connection. The network can be the cause too, so it is retried.
/// </summary>
internal sealed class ListTooLargeException(string topic, int losses, TimeSpan retryAfter)
    : HubException(
        $"The list of '{topic}' is too large for this connection, which was lost {losses} times while loading it. "
            + "Join without the list, and use a view such as WatchPage."
    )
{
    private const int LossesOfFirstCallMax = 6;

    public TimeSpan RetryAfter => retryAfter;

    /// <summary>Whether a first join or watch keeps waiting for the retry. Any other rejection ends it.</summary>
    public bool IsTentative { get; } = losses < LossesOfFirstCallMax;
}
