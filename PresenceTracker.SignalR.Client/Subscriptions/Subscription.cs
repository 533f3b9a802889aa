using System.Text.Json;
using Microsoft.AspNetCore.SignalR;

namespace PresenceTracker.SignalR.Client.Subscriptions;

/// <summary>
/// Something that the application wants from the server (the desired state), and how much of it the current connection has (the confirmed
/// state). The <see cref="Reconciler"/> sends the difference, one call at a time. Used only under the client's lock.
/// </summary>
internal abstract class Subscription
{
    /// <summary>Names the subscription in the log.</summary>
    public abstract string Subject { get; }

    public Step? InFlight { get; set; }

    /// <summary>Whether a rejected addition is to be repeated after the pending removals of other subscriptions.</summary>
    public bool WaitsForRemovals { get; set; }

    /// <summary>Whether <see cref="Publish"/> has kept the status active during a move, although the new node has sent no data.</summary>
    public virtual bool IsActiveWithoutData => false;

    /// <summary>Returns the next call, or null if nothing can be sent now. It has no side effects.</summary>
    public abstract Step? Plan();

    /// <summary>Shows the current state to the application: completes its calls, and updates statuses.</summary>
    /// <param name="next">The call that is in flight or planned.</param>
    public abstract void Publish(Step? next);

    /// <summary>Clears the confirmed state, because the connection has ended.</summary>
    public virtual void Reset() { }

    /// <summary>The server has ended the subscription, for example because the user has lost access.</summary>
    public virtual void OnEnded(HubException error) { }

    /// <summary>Ends every backoff, because the token or the connection has changed.</summary>
    public abstract void RetryNow();
}

/// <summary>Whether a call adds, changes or removes something on the server. Additions are sent before removals.</summary>
internal enum StepKind
{
    Addition,
    Update,
    Removal,
}

/// <summary>A hub call, and how its outcome changes the subscription.</summary>
internal sealed record Step(StepKind Kind, string Method, object?[] Arguments, Action Accepted, Action<HubException> Rejected)
{
    /// <summary>Called just before the step is sent.</summary>
    public Action? Sending { get; init; }

    /// <summary>Receives the result of the call, before <see cref="Accepted"/> is called.</summary>
    public Action<JsonElement>? Replied { get; init; }

    /// <summary>The topic whose whole list the server sends if it accepts the call.</summary>
    public string? ListOf { get; init; }

    /// <summary>Whether the subscription can continue with its next step if this one is rejected.</summary>
    public bool IsOptional { get; init; }
}
