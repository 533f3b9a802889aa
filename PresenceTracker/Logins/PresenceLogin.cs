using PresenceTracker.Logins;
using PresenceTracker.Protocol.Logins;

namespace PresenceTracker;

/// <summary>
/// A session of a key, which newer logins on any node can replace. Create it with <c>Tracker.LogIn</c>, and dispose it when its connection
/// ends, unless its owner is an actor, or came from <c>Owner.UntilDisposed</c>. Thread-safe.
/// </summary>
public sealed class PresenceLogin : IDisposable
{
    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly LoginRegistry _registry;

    internal PresenceLogin(LoginRegistry registry, Login state, IActorRef? actor) => (_registry, State, Actor) = (registry, state, actor);

    /// <summary>
    /// Completes when the session has been replaced, after its presences have left. Close the connection then. It never completes for
    /// a session that ends in another way.
    /// </summary>
    public Task Replaced => _replaced.Task;

    internal Login State { get; }

    /// <summary>The owning actor; null for a connection.</summary>
    internal IActorRef? Actor { get; }

    /// <summary>The owners that track presences for this login. Accessed only under the lock of the registry.</summary>
    internal List<string> OwnerIds { get; } = [];

    /// <summary>Disposes the login with its owner's token, if there is one. Accessed only under the lock of the registry.</summary>
    internal CancellationTokenRegistration OwnerEnded { get; set; }

    /// <summary>Stops counting the session toward the limit. Its presences stay until their owner ends.</summary>
    public void Dispose() => _registry.Remove(this);

    internal void NotifyReplaced()
    {
        _replaced.TrySetResult();
        Actor?.Tell(new LoginReplaced(State.Key), ActorRefs.NoSender);
    }
}

/// <summary>The message that an actor receives when a newer login has replaced its <see cref="PresenceLogin"/>.</summary>
/// <param name="Key">The key of the login.</param>
public sealed record LoginReplaced(string Key) : INoSerializationVerificationNeeded;
