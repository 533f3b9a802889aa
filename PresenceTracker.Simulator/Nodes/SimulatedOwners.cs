namespace PresenceTracker.Simulator.Nodes;

/// <summary>Runs the part that tracks presence owners, and simulates Akka.NET's death watch for it.</summary>
internal sealed class SimulatedOwners(SimulatedNode node) : SimulatedPart(node, Part.Owners)
{
    private readonly OwnersPart _part = new(node.Options.Shards);
    private readonly SortedSet<string> _watched = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _stopped = new(StringComparer.Ordinal);

    public override void Watch(object actor)
    {
        var owner = ((SimulatedOwner)actor).Id;
        if (_watched.Add(owner) && _stopped.Contains(owner))
            Tell(Name, new OwnerMessage.ActorStopped(owner));
    }

    public override void Unwatch(object actor) => _watched.Remove(((SimulatedOwner)actor).Id);

    /// <summary>Reports that an owning actor has stopped.</summary>
    public void Stopped(SimulatedOwner actor)
    {
        _stopped.Add(actor.Id);
        if (_watched.Contains(actor.Id))
            Tell(Name, new OwnerMessage.ActorStopped(actor.Id));
    }

    protected override void Receive(object message)
    {
        // As in Akka.NET, a queued notification is dropped if the actor is no longer watched.
        if (message is not OwnerMessage.ActorStopped(var owner) || _watched.Remove(owner))
            _part.Receive(message, this);
    }
}

/// <summary>An owner of presences on a simulated node.</summary>
/// <param name="Lease">The duration of each renewal of a lease.</param>
internal sealed record SimulatedOwner(OwnerKind Kind, string Id, TimeSpan Lease);

/// <summary>The kinds of owner that a presence can have.</summary>
internal enum OwnerKind
{
    Actor,
    Connection,
    Lease,
}
