using System.Collections.Concurrent;

namespace PresenceTracker.Transport;

/// <summary>
/// A member of an Akka.Cluster may have no tracker, or none yet, and would log a warning for each handshake message. So this class first
/// asks the member whether it has a tracker, with an <c>Identify</c> message, which every actor system understands. Thread-safe.
/// </summary>
/// <param name="replyTo">The actor that receives the answers and passes them to <see cref="OnIdentity"/>.</param>
internal sealed class TrackerProbe(IActorRef replyTo)
{
    // Bounds the memory as members come and go. A forgotten member is simply queried again.
    private const int PathsMax = 10_000;

    // Both are keyed by actor path.
    private readonly ConcurrentDictionary<string, bool> _exists = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, (IActorRef Actor, Wire.Envelope PendingHello)> _waiting = new(StringComparer.Ordinal);

    /// <summary>
    /// Always sends <c>Identify</c>. Also sends the handshake message if the actor is known to exist, or never replied to an earlier query.
    /// Otherwise the message waits until <see cref="OnIdentity"/> finds the actor.
    /// </summary>
    public void SendHello(IActorRef actor, Wire.Envelope hello)
    {
        if (_exists.Count + _waiting.Count > PathsMax)
        {
            _exists.Clear();
            _waiting.Clear();
        }

        var path = actor.Path.ToString()!;
        actor.Tell(new Identify(path), replyTo);
        if (_exists.TryGetValue(path, out var exists) ? exists : _waiting.ContainsKey(path))
            actor.Tell(hello, ActorRefs.NoSender);
        else
            _waiting[path] = (actor, hello);
    }

    /// <summary>Whether the member at this <c>host:port</c> has replied that it runs no tracker.</summary>
    public bool HasNoTracker(string address) =>
        _exists.Any(known => !known.Value && known.Key.Contains($"@{address}/", StringComparison.Ordinal));

    public void OnIdentity(ActorIdentity answer)
    {
        // A reply can be forged, so the handshake goes to the actor that was queried, and never to the reply's subject.
        if (answer.MessageId is not string path || !(_waiting.ContainsKey(path) || _exists.ContainsKey(path)))
            return;

        _exists[path] = answer.Subject is not null;
        if (answer.Subject is not null && _waiting.TryRemove(path, out var waiting))
            waiting.Actor.Tell(waiting.PendingHello, ActorRefs.NoSender);
    }
}
