namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// SWIM §4.1: updates about other nodes are piggybacked on messages that are sent anyway. Each update is sent a limited number of times,
/// and the least sent go first. The queue keeps only the latest update about each node, so it is never longer than the list of known
/// addresses.
/// </summary>
internal sealed class UpdateQueue(MembershipOptions options)
{
    // Sorts the most often sent updates first, and among equals the oldest first.
    private static readonly Comparer<Entry> ByPriority = Comparer<Entry>.Create((x, y) => (-x.Sent, x.Order).CompareTo((-y.Sent, y.Order)));

    private readonly LookupTable<string, Entry> _byAddress = new();

    // The next update to send is last in the list, so removing it moves no other entry.
    private readonly List<Entry> _byPriority = [];
    private readonly List<MemberUpdate> _urgent = [];
    private ulong _order;

    public bool IsEmpty => _byAddress.Count == 0;

    /// <summary>Queues the update, and replaces any queued update about the same address.</summary>
    public void Add(MemberUpdate update)
    {
        Forget(update.Node.Address);
        if (_byAddress.Count >= options.AddressesMax)
            Forget(_byPriority[0].Update.Node.Address);
        Put(new Entry(update, 0, ++_order));
    }

    /// <summary>
    /// Marks an update as urgent, because it originates on this node. In a large cluster, it is broadcast as well as piggybacked.
    /// </summary>
    public void MarkUrgent(MemberUpdate update) => _urgent.Add(update);

    /// <summary>
    /// Removes and returns the updates that have become urgent since the last call, as many as fit in one message. The rest are only
    /// piggybacked.
    /// </summary>
    public ImmutableArray<MemberUpdate> TakeUrgent()
    {
        if (_urgent.Count == 0)
            return [];

        ImmutableArray<MemberUpdate> taken = [.. _urgent.Take(MembershipOptions.UpdatesPerMessageMax)];
        _urgent.Clear();
        return taken;
    }

    /// <summary>Removes and returns the updates for one message, and counts each as sent once more.</summary>
    /// <param name="first">The update that goes before all others; null if there is none.</param>
    /// <param name="nodes">The number of members that are up or suspect, plus this node.</param>
    public ImmutableArray<MemberUpdate> Take(MemberUpdate? first, int nodes)
    {
        if (first is null && _byAddress.Count == 0)
            return [];

        var taken = ImmutableArray.CreateBuilder<MemberUpdate>(MembershipOptions.UpdatesPerMessageMax);
        if (first is not null)
            taken.Add(first);
        var transmissionsMax = options.Swim.TransmissionsMax(nodes);
        var toSendAgain = new List<Entry>(MembershipOptions.UpdatesPerMessageMax);
        for (var index = _byPriority.Count - 1; index >= 0 && taken.Count < MembershipOptions.UpdatesPerMessageMax; index--)
        {
            var entry = _byPriority[index];
            if (entry.Update.Node.Address == first?.Node.Address)
                continue;
            taken.Add(entry.Update);
            _byPriority.RemoveAt(index);
            _byAddress.Remove(entry.Update.Node.Address);
            if (entry.Sent + 1 < transmissionsMax)
                toSendAgain.Add(entry with { Sent = entry.Sent + 1 });
        }

        toSendAgain.ForEach(Put);
        return taken.DrainToImmutable();
    }

    private void Put(Entry entry)
    {
        _byAddress[entry.Update.Node.Address] = entry;
        _byPriority.Insert(~_byPriority.BinarySearch(entry, ByPriority), entry);
    }

    private void Forget(string address)
    {
        if (_byAddress.Remove(address, out var entry))
            _byPriority.RemoveAt(_byPriority.BinarySearch(entry, ByPriority));
    }

    private sealed record Entry(MemberUpdate Update, int Sent, ulong Order);
}

/// <summary>A change in the state of a node, piggybacked on messages between other nodes (SWIM §4.1).</summary>
/// <param name="Node">The incarnation that the update is about. It says nothing of another incarnation at the same address.</param>
/// <param name="Refutation">
/// The number that the node raises to refute a suspicion: its value when the node was suspected or declared down, or the value that a live
/// node has reached.
/// </param>
/// <param name="Accuser">The address of the node whose own probe failed; null unless it is a suspicion.</param>
internal sealed record MemberUpdate(NodeId Node, ulong Refutation, UpdateKind Kind, string? Accuser = null);

/// <summary>
/// The state that an update reports. If two updates are about the same incarnation at the same refutation, the higher kind wins.
/// </summary>
internal enum UpdateKind
{
    /// <summary>The node is alive.</summary>
    Alive = 0,

    /// <summary>The node is suspected, and can refute the suspicion.</summary>
    Suspect = 1,

    /// <summary>The node did not refute a suspicion in time. It can still refute it later.</summary>
    Down = 2,

    /// <summary>The node has stopped gracefully. It cannot refute this update.</summary>
    Left = 3,
}
