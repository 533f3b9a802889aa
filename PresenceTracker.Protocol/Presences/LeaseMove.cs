namespace PresenceTracker.Protocol.Presences;

/// <summary>A lease that has moved to another node and kept its ref. Readers get no event for that.</summary>
internal readonly record struct LeaseMove(Presence From, Presence To)
{
    /// <summary>Takes two presences that look the same to readers. Returns null if they are on the same node.</summary>
    public static LeaseMove? Of(Presence from, Presence to) => from.Node.IsSameProcess(to.Node) ? null : new(from, to);
}
