namespace PresenceTracker.Handlers;

/// <summary>
/// Receives every join, update and leave in any topic, on the server. Use a handler to record attendance, clean up, or decide whether to
/// send a push notification. Register it with <c>AddPresenceHandler</c>, or with <c>AddScopedPresenceHandler</c> to get a service
/// scope for each call.
/// </summary>
/// <remarks>
/// <para>The events of one key in one topic arrive in order, one call at a time. Events of different keys can arrive concurrently, so a
/// singleton handler must be thread-safe.</para>
/// <para>If a handler throws, the exception is logged and the event is retried with backoff for an hour, so make the call idempotent. Later
/// events of that key in that topic wait for it, and end its retries if it keeps failing while other events succeed. Catch an exception
/// that a retry cannot fix.</para>
/// <para>A slow or failing handler delays only its own events, provided that it awaits and does not block a thread. A handler that falls
/// too far behind receives only the net change up to the current state, in which leaves have the reason
/// <see cref="LeaveReason.Unobserved"/>. The limit is 32 MiB or <c>presence.subscriber-queue</c> events per shard, or 16 MiB for
/// <see cref="PresenceHandlerScope.OneNode"/>.</para>
/// <para>A handler starts when the tracker is ready. It receives no joins for presences that other nodes held before that.</para>
/// <para>Each node reports its own view. If a key joins on two nodes at once, both may report that it came, and the pending events of a
/// node that crashes are lost. Use <see cref="PresenceHandlerScope.OneNode"/> for records that must stay correct through failures.</para>
/// </remarks>
public interface IPresenceHandler
{
    /// <summary>The nodes on which the handler receives an event. The default is <see cref="PresenceHandlerScope.EveryNode"/>.</summary>
    PresenceHandlerScope Scope => PresenceHandlerScope.EveryNode;

    /// <summary>Handles one event.</summary>
    /// <param name="change">The presence, what happened to it, and the reason of a leave.</param>
    /// <param name="key">
    /// Whether this is the user's first join or last leave in the topic, over all devices. A page reload within the leave grace is a join
    /// and a leave with <see cref="KeyChange.None"/>.
    /// </param>
    /// <param name="cancellationToken">Cancelled when the host stops.</param>
    ValueTask HandleAsync(PresenceEvent change, KeyChange key, CancellationToken cancellationToken);

    /// <summary>
    /// Called for <see cref="PresenceHandlerScope.OneNode"/> when the cluster cannot know which events the handler has missed, for example
    /// when the first node starts or a node crashes. In your own records, mark as ended every presence that began before
    /// <paramref name="before"/>. The handler then receives a join for every current presence. If this method throws, it is
    /// retried, and events wait for up to an hour.
    /// </summary>
    /// <param name="before">A time to compare with <see cref="PresenceEvent.At"/>.</param>
    /// <param name="cancellationToken">Cancelled when the host stops.</param>
    ValueTask ResetAsync(DateTimeOffset before, CancellationToken cancellationToken) => ValueTask.CompletedTask;
}
