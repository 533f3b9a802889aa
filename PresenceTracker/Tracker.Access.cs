using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Removals;
using PresenceTracker.Protocol.Time;

namespace PresenceTracker;

// Notifies all nodes that a user's permissions have changed. The client endpoints then check them again.
public sealed partial class Tracker
{
    /// <summary>
    /// Raised on every node with the user's id when <see cref="ReauthorizeAsync"/> is called on any node. The built-in hub, socket and HTTP
    /// endpoints handle it. Handle it yourself if you serve connections of your own. Raised on a thread pool thread.
    /// </summary>
    internal event Action<string> ReauthorizationRequested
    {
        add => _runtime.Events.ReauthorizationRequested += value;
        remove => _runtime.Events.ReauthorizationRequested -= value;
    }

    /// <summary>The clock on which a kick is ordered against the connections of this node.</summary>
    internal LeaseClock LeaseClock => _runtime.LeaseClock;

    /// <summary>
    /// Makes every node authorize the user's open subscriptions again, and end those that are no longer allowed. Call it after you have
    /// revoked a permission, for example by removing the user from a team.
    /// </summary>
    /// <remarks>
    /// The authorizer sees the claims that each connection already has, so the change must be visible in data that it looks up. A node that
    /// is unreachable receives the request when it returns within 20 minutes, even if this node has stopped.
    /// Cancellation ends only the wait: the request is still delivered.
    /// </remarks>
    /// <returns>
    /// Completes when the nodes have received the request; the subscriptions end shortly afterwards. The nodes in
    /// <see cref="HoldersResult.Unanswered"/> are retried in the background. The count is always zero.
    /// </returns>
    /// <exception cref="LimitExceededException">The id is empty or too long, or too many calls are waiting for other nodes.</exception>
    public Task<HoldersResult> ReauthorizeAsync(string userId, CancellationToken cancellationToken = default)
    {
        Settings.CheckKey(userId);
        return ResultOfAsync(_removals.SendAsync(UserFilter(userId), RemovalAction.Reauthorize, reason: "")).WaitAsync(cancellationToken);
    }

    /// <summary>Notifies the client endpoints of every node that a sign-in has ended, or when it will.</summary>
    internal Task SignOutAsync(string name, string signInId) => _removals.SendAsync(UserFilter(name), RemovalAction.SignOut, signInId);

    /// <summary>Raises <c>SignedOut</c> again for the sign-outs that this node has received so far.</summary>
    internal void RepeatSignOuts() => _runtime.TellUnlessTerminated(Part.Leases, new RemovalInput.SignOutsRequested());

    private static RemovalFilter UserFilter(string user) => new(Topic: null, user, Owner: null);
}
