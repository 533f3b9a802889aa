using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Removals;

/// <summary>Applies the removals of all nodes to this one, each once.</summary>
/// <param name="answerWait">How long a caller waits for a node.</param>
internal sealed class RemovalReceiver(LeaseClock clock, RememberedRemovals remembered, RemovalCopies copies, TimeSpan answerWait)
{
    // A node can learn of a peer through others, before a message has moved its clock to that peer's time.
    private static readonly TimeSpan AlignmentTime = TimeSpan.FromSeconds(10);

    /// <summary>0 until the shards have started.</summary>
    public int ShardCount { get; set; }

    /// <summary>Applies records of this node whose callers wait.</summary>
    /// <param name="completed">Gets the matching presences by the index of the record.</param>
    public void ApplyOwn(
        List<RemovalCall> records,
        Action<ILookup<int, (Presence Presence, RemovalFate Fate)>> completed,
        IPartContext context
    )
    {
        records.ForEach(record => copies.TryAdd(record, from: null));
        Apply(from: null, records.ConvertAll(record => new DueRemoval(record, record.Began, IsPrompt: true)), completed, context);
    }

    /// <summary>Applies records of this node for which no caller waits.</summary>
    /// <returns>Those that this node has not had before.</returns>
    public List<RemovalCall> ApplyUnknown(IEnumerable<RemovalCall> records, IPartContext context)
    {
        var unknown = records.Where(record => copies.TryAdd(record, from: null)).ToList();
        Apply(from: null, unknown.ConvertAll(record => new DueRemoval(record, record.Began, IsPrompt: false)), _ => { }, context);
        return unknown;
    }

    public void RepeatSignOuts(IPartContext context)
    {
        foreach (var record in copies.All.Where(record => record.Action == RemovalAction.SignOut))
            context.Execute(SignOutOf(record, record.Began));
    }

    public void Serve(RemovalPeer peer, RemovalMessage.RemovalRequest request, IPartContext context)
    {
        // The peer sends the rest again when it has the pending answer.
        if (peer.IsBeingServed)
            return;

        var (first, records, _) = request;
        var repeated = peer.Received < first ? 0 : (int)Math.Min(peer.Received - first + 1, (ulong)records.Length);
        var arrival = clock.Next();

        // Another node may have passed a removal on already.
        var fresh = records
            .Select((record, index) => (Index: index, Due: Due(record, arrival, peer)))
            .Skip(repeated)
            .Where(one => copies.TryAdd(one.Due.Record, peer) || one.Due.IsPrompt)
            .ToList();
        (peer.IsBeingServed, peer.Received) = (true, Math.Max(peer.Received, first + (ulong)records.Length - 1));
        Apply(peer.Node, fresh.ConvertAll(one => one.Due), Answer, context);

        void Answer(ILookup<int, (Presence Presence, RemovalFate Fate)> found)
        {
            var counts = records.Select((_, index) => EarlierCount(first + (ulong)index)).ToArray();
            foreach (var (position, (index, _)) in fresh.Index())
                counts[index] = found[position].Count(one => one.Fate == RemovalFate.Ended);
            var answer = new RemovalMessage.RemovalAnswer(first, [.. counts], clock.Next());
            (peer.IsBeingServed, peer.LastAnswer) = (false, fresh.Count > 0 ? answer : peer.LastAnswer);
            clock.Share();
            context.Execute(new LeaseEffect.SendMessage(peer.Node, answer));
        }

        int EarlierCount(ulong number) =>
            peer.LastAnswer is var (from, counts, _) && number >= from && number - from < (ulong)counts.Length
                ? counts[(int)(number - from)]
                : 0;
    }

    // While the caller waits, a removal counts from its arrival, as a lease call does, so that no clock error spares an earlier track.
    // Otherwise it can be from before two clusters merged, when this node's clock may have been far behind.
    private DueRemoval Due(RemovalCall record, LeaseStamp arrival, RemovalPeer from) =>
        new(
            record,
            arrival.AtMost(record.IsAwaited ? record.Began + LeaseClock.CallDelayMax : ReadingAt(record, from)),
            IsPrompt: record.IsAwaited && arrival - record.Began <= CallTimeOf(record)
        );

    // A record for one presence follows a request that its holder has let time out.
    private TimeSpan CallTimeOf(RemovalCall record) => record.Filter.NamesOnePresence ? 2 * answerWait : answerWait;

    private SignOutDue SignOutOf(RemovalCall record, LeaseStamp cutoff) => new(record.Filter.Key!, record.Reason, clock.Next() - cutoff);

    private LeaseStamp ReadingAt(RemovalCall record, RemovalPeer from) => clock.ReadingAt(record.Began, from.MetAt + AlignmentTime);

    private void Apply(
        NodeId? from,
        List<DueRemoval> removals,
        Action<ILookup<int, (Presence Presence, RemovalFate Fate)>> completed,
        IPartContext context
    )
    {
        foreach (var due in removals.Where(due => due.Record.EndsPresences))
            remembered.Add(due.Record.Filter, due.Cutoff, context.Now);
        new RemovalBatch(removals, OnApplied).Start(ShardCount, context);

        // Connections close only after all shards are done. Otherwise each would be notified of its own leave.
        void OnApplied(ILookup<int, (Presence Presence, RemovalFate Fate)> found)
        {
            foreach (var (index, due) in removals.Index())
            {
                if (EffectOf(from, due, found[index]) is { } effect)
                    context.Execute(effect);
            }

            completed(found);
        }
    }

    /// <returns>What the node's connections must do; null for nothing.</returns>
    private object? EffectOf(NodeId? from, DueRemoval due, IEnumerable<(Presence Presence, RemovalFate Fate)> found)
    {
        var (record, cutoff, isPrompt) = due;
        var couldBeConnected = isPrompt || cutoff > remembered.StartedAt;
        switch (record.Action)
        {
            case RemovalAction.EndLease:
                return null;
            case RemovalAction.Reauthorize:
                return couldBeConnected ? new ReauthorizationDue(record.Filter.Key!) : null;
            case RemovalAction.SignOut:
                // A node that has started since must reject the credentials too.
                return SignOutOf(record, cutoff);
        }

        var ended = found.Where(one => one.Fate == RemovalFate.Ended).Select(one => one.Presence.Id).ToImmutableArray();
        if (ended.IsEmpty && !couldBeConnected)
            return null;

        var hasReconnected = !isPrompt && found.Any(one => one is { Fate: RemovalFate.Later, Presence.Term: 0 });
        return new RemovalApplied(from, record, cutoff, ended, couldBeConnected && !hasReconnected);
    }
}
