using PresenceTracker.Protocol.Node;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Protocol.Removals;

/// <summary>A removal as this node applies it.</summary>
/// <param name="Cutoff">It ends what began on this node before this time.</param>
/// <param name="IsPrompt">Whether its caller is still waiting, so that nothing can have followed the call yet.</param>
internal sealed record DueRemoval(RemovalCall Record, LeaseStamp Cutoff, bool IsPrompt);

/// <summary>What a removal has done to a presence that matches its filter.</summary>
internal enum RemovalFate
{
    Ended,

    /// <summary>It is this node's, and began after the removal.</summary>
    Later,

    /// <summary>It is another node's, which has to end it.</summary>
    Elsewhere,

    /// <summary>It belongs to a lost node, and was listed only for its leave grace.</summary>
    Unlisted,
}

/// <summary>Removals that the shards of this node apply together. A shard that crashes applies them in its next epoch.</summary>
/// <param name="completed">Gets the matching presences by the index of the removal, once all shards are done.</param>
internal sealed class RemovalBatch(List<DueRemoval> removals, Action<ILookup<int, (Presence Presence, RemovalFate Fate)>> completed)
{
    private readonly List<(int Index, Presence Presence, RemovalFate Fate)> _found = [];
    private int _pendingShards;

    /// <param name="shardCount">0 if the shards have not started.</param>
    public void Start(int shardCount, IPartContext context)
    {
        var filters = removals.Where(due => due.Record.EndsPresences).Select(due => due.Record.Filter);
        var shards = Enumerable.Range(0, shardCount).Where(shard => filters.Any(filter => Concerns(filter, shard))).ToList();
        _pendingShards = shards.Count;
        shards.ForEach(shard => context.Tell(Part.Shard0 + shard, this));
        CompleteIfDone();

        bool Concerns(RemovalFilter filter, int shard) => filter.Topic is null || StableHash.ShardOf(filter.Topic, shardCount) == shard;
    }

    public void OnShardDone(RemovalInput.ShardDone done)
    {
        _found.AddRange(done.Found);
        _pendingShards--;
        CompleteIfDone();
    }

    /// <summary>Runs in a shard, which must execute the returned request before any other.</summary>
    /// <param name="find">Returns the matching presences that the shard's readers see.</param>
    public ShardRequest RequestFor(ReplicationCore core, Func<RemovalFilter, IEnumerable<Presence>> find)
    {
        var set = core.Set;
        if (core.IsRebuilding)
            return new Postponement(this, set.Self.Shard);

        List<(int Index, Presence Presence, RemovalFate Fate)> found = [];
        List<(int Index, Presence Own, WriteOperation End)> ends = [];
        List<WriteOperation> uncounted = [];
        foreach (var (index, (record, cutoff, isPrompt)) in removals.Index().Where(due => due.Item.Record.EndsPresences))
        {
            // Owners have no index. A late removal concerns only this node's presences, so it need not scan the others.
            var scansOwn = !isPrompt && record.Filter is { Topic: null, Key: null };
            var matching = (scansOwn ? set.Local.Where(record.Filter.Matches) : find(record.Filter)).ToList();
            foreach (var own in matching.Select(presence => set.GetLocal(presence.Id)).OfType<Presence>().Distinct())
            {
                if (core.BeginningOf(own) < cutoff)
                {
                    ends.Add((index, own, EndOf(own, record, cutoff)));
                    continue;
                }

                // The node that takes over or adopts a lease must spare it too, and does not know how far this node's clock was behind.
                if (cutoff < record.Began)
                    core.Leases.DateAfter(own.Id, record.Began);
                if (own.Term > 0 && own.Stamps.Renewal < cutoff)
                    uncounted.Add(new WriteOperation.Republish(own.Id));
                found.Add((index, own, RemovalFate.Later));
            }

            // Without a local presence, the operation ends the leave grace of a lost node's, and denies one to a node that is lost next.
            foreach (
                var other in matching.Where(presence => presence.Replica != set.Self && (isPrompt || IsEarlierOrphan(presence, cutoff)))
            )
            {
                var isHeld = set.Listing.IsInLeaveGrace(other);
                var unlists = (isHeld || other is { Term: 0, LeaveGrace.Ticks: > 0 }) && set.GetLocal(other.Id) is null;
                found.Add((index, other, unlists && isHeld ? RemovalFate.Unlisted : RemovalFate.Elsewhere));
                if (unlists)
                    uncounted.Add(EndOf(other, record, cutoff));
            }
        }

        return new Ends(this, set.Self.Shard, [.. ends.Select(end => end.End), .. uncounted], results =>
            [
                .. found,
                .. from end in ends.Zip(results)
                where end.Second.Result.Status is not (TrackStatus.NotTracked or TrackStatus.AlreadyTracked)
                select (end.First.Index, end.First.Own, RemovalFate.Ended),
            ]
        );

        bool IsEarlierOrphan(Presence presence, LeaseStamp cutoff) =>
            set.Listing.IsOrphan(presence) && presence.Stamps.Adopted.Renewal < cutoff;
    }

    /// <summary>Runs in a shard that has not applied the removals. No other node lists the presences of a shard that stays down.</summary>
    public void Fail(int shard, RequestFault fault, IPartContext context)
    {
        if (fault is RequestFault.StaysDown)
            context.Tell(Part.Leases, new RemovalInput.ShardDone(this, []));
        else if (fault is not RequestFault.NodeStopped)
            context.Tell(Part.Shard0 + shard, this);
    }

    private static WriteOperation EndOf(Presence presence, RemovalCall record, LeaseStamp cutoff)
    {
        if (presence.Term == 0)
            return new WriteOperation.Untrack(presence.Id, RemovalCause.Removed, record.Reason);

        var reason = record.Action == RemovalAction.EndLease ? null : record.Reason;
        return new WriteOperation.EndLease(presence.Id, reason) { NotAfter = cutoff, IsPartOfRemoval = true };
    }

    private void CompleteIfDone()
    {
        if (_pendingShards == 0)
            completed(_found.ToLookup(one => one.Index, one => (one.Presence, one.Fate)));
    }

    /// <summary>Waits until a restarted shard has its presences again.</summary>
    private sealed class Postponement(RemovalBatch batch, int shard) : ShardRequest([])
    {
        public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) =>
            context.Tell(Part.Shard0 + shard, batch);

        public override void Fail(RequestFault fault, IPartContext context) => batch.Fail(shard, fault, context);
    }

    private sealed class Ends(
        RemovalBatch batch,
        int shard,
        ImmutableArray<WriteOperation> operations,
        Func<ImmutableArray<WriteResult>, List<(int Index, Presence Presence, RemovalFate Fate)>> fatesOf
    ) : ShardRequest(operations)
    {
        public override void Complete(ImmutableArray<WriteResult> results, IPartContext context) =>
            context.Tell(Part.Leases, new RemovalInput.ShardDone(batch, fatesOf(results)));

        public override void Fail(RequestFault fault, IPartContext context) => batch.Fail(shard, fault, context);
    }
}
