using PresenceTracker.Logins;
using PresenceTracker.Owners;

namespace PresenceTracker;

// One session per account.
public sealed partial class Tracker
{
    internal LoginRegistry Logins => _runtime.Logins;

    /// <summary>
    /// Begins a session that replaces the oldest session of the key, on any node, if the key has too many. Call it before the owner tracks
    /// the key. The owner's presences of that key, in all topics, then belong to the session.
    /// </summary>
    /// <remarks>
    /// <para>A session counts while it has a presence and its connection is not lost. When it is replaced, its presences leave,
    /// <see cref="PresenceLogin.Replaced"/> completes, and an owning actor receives <see cref="LoginReplaced"/>. Further track calls throw
    /// <see cref="LoginReplacedException"/> until the login is disposed.</para>
    /// <para>Await <see cref="Ready"/> first. Until then, a login can lose to an older one on a node whose clock is ahead.</para>
    /// <para>This is not a lock. Sessions overlap briefly, and each side of a network partition can have its own.</para>
    /// </remarks>
    /// <param name="owner">A connection or an actor. The login ends with any owner but <see cref="Owner.Connection"/>.</param>
    /// <param name="sessionsMax">The most sessions of the key. At least 1. Use the same value for all of its logins.</param>
    /// <returns>The login. Until it is disposed, calls with the same key and owner return it again.</returns>
    /// <exception cref="ArgumentException">The owner is a lease, or an actor that came from <see cref="Owner.Of"/>.</exception>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="sessionsMax"/> is less than 1.</exception>
    /// <exception cref="InvalidOperationException">The owner has already tracked the key without a login.</exception>
    /// <exception cref="LimitExceededException">The key is empty, or the key or owner is too long.</exception>
    /// <exception cref="TrackerStoppedException">The tracker has stopped.</exception>
    public PresenceLogin LogIn(string key, Owner owner, int sessionsMax = 1)
    {
        ArgumentNullException.ThrowIfNull(owner);
        ArgumentOutOfRangeException.ThrowIfLessThan(sessionsMax, 1);
        Settings.CheckKey(key);
        Settings.CheckOwner(owner.Id);
        Lifecycle.ThrowIfTerminated();
        if (Lifecycle.Withdrawn.IsCompleted)
            throw new TrackerStoppedException(TrackerStoppedException.RequestedReason);
        if (owner is not (Owner.ConnectionOwner or Owner.ActorOwner))
            throw new ArgumentException($"The owner '{owner.Id}' cannot log in. Use Owner.Connection or Owner.Actor.", nameof(owner));

        // A LoginStamp of 0 marks a presence that was tracked without a login.
        return Logins.TrackedBy(owner.Id, key).Any(presence => presence.LoginStamp == 0)
            ? throw new InvalidOperationException($"The owner '{owner.Id}' already tracks '{key}'. Call LogIn before tracking the key.")
            : Logins.GetOrAdd(key, owner, sessionsMax);
    }
}
