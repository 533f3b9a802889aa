using PresenceTracker.Protocol.Gossip;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Membership;
using PresenceTracker.Protocol.Node;

namespace PresenceTracker.Protocol.Replication;

/// <summary>The lease of a lost node.</summary>
/// <param name="ExpiresAt">The latest time at which its holder would have ended it.</param>
internal sealed record Orphan(Presence Copy, MonotonicTime ExpiresAt)
{
    /// <summary>Whether a copy that lacks one of its writes has already taken its place.</summary>
    public bool IsReplaced { get; init; }
}

/// <summary>
/// Decides which survivor adopts a lost node's leases in this shard, and when. Every node keeps these <em>orphans</em> listed until
/// another copy takes their place. <see cref="ActingNode"/> ranks the survivors. The first adopts soon, and each further one adopts
/// what is left after a delay, because the others may lack a lease, or be lost too.
/// </summary>
/// <remarks>
/// This is the failover of Chubby (Burrows, 2006, section 2.9), whose new master extends each lease to the most that the old one may have
/// granted. Deviation: there is no election, so two nodes can adopt a lease, or its holder can return. Terms and stamps resolve that.
/// </remarks>
internal sealed class LeaseAdoption(PresenceSet set, RepeatedEnds ends, LeaseClock clock, TokenSource tokens)
{
    /// <summary>For how long an orphan stays listed if no node adopts it.</summary>
    public static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(60);

    private const uint FirstReleaseThatAdopts = 15;
    private const int RankMax = 3;
    private const int BatchMax = 1_000;

    // The calls that were waiting for the holder go on when it is lost. Their takeovers and ends should arrive before the adoption.
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(250);

    // Longer than the nodes differ in noticing a loss.
    private static readonly TimeSpan DelayPerRank = TimeSpan.FromSeconds(3);

    // The peers that adopt, and the nodes that are lost, by process id.
    private readonly SortedDictionary<ulong, NodeId> _adopters = [];
    private readonly SortedDictionary<ulong, Loss> _losses = [];
    private readonly List<Orphan> _replaced = [];
    private (MonotonicTime Due, ulong Token)? _timer;
    private ReplicaId? _reportedOrphaned;

    /// <summary>False once this node has opted out or is stopping.</summary>
    public bool Adopts { get; set; } = true;

    /// <summary>The time of the input that the shard is handling.</summary>
    public MonotonicTime Now { get; set; }

    /// <summary>Call it before the node's presences are hidden.</summary>
    public void OnMembershipChanged(MembershipEffect effect)
    {
        switch (effect)
        {
            case MembershipEffect.NodeLive(var record):
                OnLive(record);
                break;
            case MembershipEffect.NodeRenamed(_, var record):
                OnLive(record);
                break;
            case MembershipEffect.NodeDown(var node):
                OnLost(node);
                break;
            case MembershipEffect.NodeWithdrew(var node):
                OnLost(node);
                break;
            case MembershipEffect.NodeRemoved(var node, _):
                OnLost(node);
                break;
        }
    }

    /// <returns>Until when a lost node's presence stays listed as an orphan; null if it is none.</returns>
    public MonotonicTime? TryHold(Presence presence)
    {
        if (!presence.Timing.OutlivesNode || !_losses.TryGetValue(ProcessOf(presence.Node), out var loss) || loss.Candidates.Count == 0)
            return null;

        ends.LogEndOf(presence, Now);
        var orphan = loss.OrphanOf(presence);
        var hasEnded = orphan.ExpiresAt <= Now || HasEnded(presence);
        var hasSuccessor = set.Listing.WithId(presence.Id).Any(copy => copy.IsNewerThan(presence) && HasAllWrites(copy, presence));
        if (hasEnded || hasSuccessor)
            return null;

        loss.Orphans.Enqueue(orphan);
        return EndOfHold(orphan);
    }

    /// <summary>Whether a lost node's presence is that of a lease which this node knows to have ended.</summary>
    public bool HasEnded(Presence presence) => presence.Term > 0 && ends.OfOrphan(presence, Now) is not null;

    /// <summary>Another node has ended its copy of a lease. A node that has missed that can still adopt the lease.</summary>
    public void OnEndedByHolder(Presence copy, LeaseStamp at) => ends.Witness(new LeaseEnd(copy.Id, at), copy.Replica, Now);

    /// <summary>Another copy takes an orphan's place. If that lacks a write which only this node has received, this node adds it.</summary>
    public void OnReplaced(Presence orphan, Presence successor)
    {
        if (!HasAllWrites(successor, orphan))
            _replaced.Add(new Orphan(orphan, Now + orphan.Timing.RemainingAt(clock.Next())) { IsReplaced = true });
        if (_losses.TryGetValue(ProcessOf(orphan.Node), out var loss))
            loss.ProgressAt = Now;
    }

    /// <summary>Returns the peers in the order in which they would adopt this shard's own leases.</summary>
    public IEnumerable<NodeId> RankAdoptersOfSelf() => Rank([.. _adopters.Values], SubjectOf(set.Self.Node));

    /// <summary>Sets the timer for the next adoptions. Call it after each batch.</summary>
    public void BatchCompleted(List<ReplicationEffect> effects)
    {
        if (_losses.Count == 0 && _replaced.Count == 0)
            return;

        foreach (var loss in _losses.Values)
            DropUnlisted(loss.Orphans);
        ReportOrphaned(effects);

        // A large replica is hidden in several batches.
        if (!set.Replicas.HasVisibilityChanges)
        {
            foreach (var (process, _) in _losses.Where(loss => loss.Value.Orphans.Count == 0).ToList())
                _losses.Remove(process);
        }

        var pending = _losses.Values.Where(loss => loss.Orphans.Count > 0);
        var next = _replaced.Count > 0 ? Now : pending.Min(loss => (MonotonicTime?)DueOf(loss));
        if (next is not { } due || _timer?.Due <= due)
            return;

        _timer = (due, tokens.Next());
        effects.Add(new ReplicationEffect.ScheduleTimer(new ReplicationTimer.AdoptionDue(_timer.Value.Token), due - Now));
    }

    public void TimerFired(ulong token, List<ReplicationEffect> effects)
    {
        if (token != _timer?.Token)
            return;

        _timer = null;
        List<Orphan> due = [.. _replaced];
        _replaced.Clear();
        foreach (var loss in _losses.Values.Where(loss => DueOf(loss) <= Now))
        {
            loss.HasBegun = true;
            while (due.Count < BatchMax && loss.Orphans.TryDequeue(out var orphan))
            {
                if (set.Listing.OrphanOf(orphan.Copy.Id) is not null)
                    due.Add(orphan);
            }
        }

        if (due.Count > 0 && Adopts)
            effects.Add(new ReplicationEffect.AdoptLeases([.. due]));
        BatchCompleted(effects);
    }

    private static bool HasAllWrites(Presence copy, Presence orphan) => copy.Stamps.Covers(orphan.Stamps.Adopted);

    private static ulong ProcessOf(NodeId node) => node.Incarnation.ProcessId;

    private static IEnumerable<NodeId> Rank(List<NodeId> remaining, string subject)
    {
        while (ActingNode.Choose(remaining, subject) is { } chosen)
        {
            yield return chosen;
            remaining.Remove(chosen);
        }
    }

    private string SubjectOf(NodeId holder) => $"{holder.Address}/{set.Self.Shard}";

    private MonotonicTime EndOfHold(Orphan orphan) => MonotonicTime.Min(orphan.ExpiresAt + DelayPerRank, Now + HoldMax);

    private void DropUnlisted(Queue<Orphan> orphans)
    {
        while (orphans.TryPeek(out var first) && set.Listing.OrphanOf(first.Copy.Id) is null)
            orphans.Dequeue();
    }

    // A starting node cannot receive orphans, so it must wait for their adoption.
    private void ReportOrphaned(List<ReplicationEffect> effects)
    {
        var replicas = _losses.Values.Where(loss => loss.Orphans.Count > 0).Select(loss => loss.Orphans.Peek().Copy.Replica);
        var orphaned = replicas.FirstOrDefault(replica => !set.Replicas.IsLive(replica));
        if (orphaned == _reportedOrphaned)
            return;

        _reportedOrphaned = orphaned;
        effects.Add(new ReplicationEffect.TellGossip(new GossipInput.OrphansChanged(set.Self.Shard, orphaned)));
    }

    private void OnLive(NodeRecord record)
    {
        if (!record.HasWithdrawn && _losses.TryGetValue(ProcessOf(record.Node), out var loss))
        {
            loss.HasReturned = true;
            loss.HasBegun = false;
        }

        if (record is { HandsLeasesOver: true, HasWithdrawn: false, Release: >= FirstReleaseThatAdopts })
            _adopters[ProcessOf(record.Node)] = record.Node;
        else
            _adopters.Remove(ProcessOf(record.Node));
    }

    // A node that joins afterwards never receives the orphans, so it is no candidate.
    private void OnLost(NodeId node)
    {
        if (_adopters.GetValueOrDefault(ProcessOf(node)) == node)
            _adopters.Remove(ProcessOf(node));

        List<NodeId> candidates = [.. _adopters.Values];
        if (Adopts)
            candidates.Add(set.Self.Node);
        var previous = _losses.GetValueOrDefault(ProcessOf(node));
        var loss = new Loss(SubjectOf(node), candidates, previous?.Orphans ?? [], Now, clock.Next());
        _losses[ProcessOf(node)] = loss;
        if (previous is { HasReturned: true })
            DateOrphansAgain(node, loss);
    }

    // The holder may have renewed its leases since the previous loss. Those that were shown again come back through TryHold.
    private void DateOrphansAgain(NodeId holder, Loss loss)
    {
        loss.Orphans.Clear();
        foreach (var copy in set.Listing.HeldOf(holder).Where(set.Listing.IsOrphan))
        {
            var orphan = loss.OrphanOf(copy);
            loss.Orphans.Enqueue(orphan);
            set.Listing.MoveDeadline(copy, EndOfHold(orphan));
        }
    }

    // While other nodes are adopting, this one keeps waiting, but not until the orphans leave.
    private MonotonicTime DueOf(Loss loss)
    {
        if (loss.HasBegun)
            return Now;

        var latest = loss.At + (HoldMax / 2);
        if (loss.HasReturned)
            return latest;

        var rank = RankOf(loss);
        return rank == 0 ? loss.At + FirstDelay : MonotonicTime.Min(loss.ProgressAt + (rank * DelayPerRank), latest);
    }

    private int RankOf(Loss loss)
    {
        var self = set.Self.Node;
        var remaining = loss.Candidates.FindAll(node => node == self || _adopters.ContainsKey(ProcessOf(node)));
        return Rank(remaining, loss.Subject).Take(RankMax).TakeWhile(node => node != self).Count();
    }

    /// <param name="Subject">Spreads the shards of the lost node over the candidates.</param>
    /// <param name="Stamp"><paramref name="At"/> on the lease clock.</param>
    private sealed record Loss(string Subject, List<NodeId> Candidates, Queue<Orphan> Orphans, MonotonicTime At, LeaseStamp Stamp)
    {
        /// <summary>When another copy has last taken an orphan's place.</summary>
        public MonotonicTime ProgressAt { get; set; } = At;

        /// <summary>Whether this node's time to adopt has come.</summary>
        public bool HasBegun { get; set; }

        /// <summary>Whether the holder is up again. Its leases stay orphans only until this shard has caught up with it.</summary>
        public bool HasReturned { get; set; }

        public Orphan OrphanOf(Presence copy) => new(copy, At + copy.Timing.RemainingAt(Stamp));
    }
}
