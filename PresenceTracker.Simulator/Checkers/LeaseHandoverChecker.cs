namespace PresenceTracker.Simulator.Checkers;

/// <summary>
/// Checks that a lease is listed as its backend last wrote it, until it ends or expires, and not afterwards. Its user is not reported as
/// gone before that, and was last seen at the last renewal.
/// </summary>
internal sealed class LeaseHandoverChecker : Checker
{
    // Longer than a link of this simulation is silent.
    private static readonly TimeSpan ReplicatedWithin = TimeSpan.FromSeconds(2.5);

    // An offer makes a time late by the delay of one message, and a receiver that is silent for this long is replaced.
    private static readonly TimeSpan OfferDelayMax = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan DetectionPoll = TimeSpan.FromMilliseconds(250);

    private readonly LookupTable<(ulong Process, string Key), bool> _everHeld = new();
    private readonly List<ulong> _losing = [];
    private readonly List<ulong> _crashed = [];
    private SimulatedNode? _ignored;

    public override string Rule => "a move changes nothing about a lease";

    public SortedDictionary<string, ExpectedLease> Leases { get; } = new(StringComparer.Ordinal);

    /// <summary>The node will find no receiver, so the leases that it has held may end early.</summary>
    public void MayLoseLeasesOf(SimulatedNode node) => _losing.Add(node.ProcessId);

    /// <summary>Until all nodes have noticed the crash, an adopter can still give the node's leases their whole duration.</summary>
    public void AllowForAdoption(SimulatedNode crashed)
    {
        var cluster = crashed.Cluster;
        if (!_crashed.Contains(crashed.ProcessId))
            _crashed.Add(crashed.ProcessId);
        foreach (var lease in Leases.Values.Where(lease => _everHeld.Contains((crashed.ProcessId, lease.Id.Key))))
            lease.AdoptedUntil = cluster.Events.Now + DetectionPoll + lease.Duration;
        if (Convergence.UndetectedFailure(cluster) is not null)
            cluster.Events.After(DetectionPoll, () => AllowForAdoption(crashed));
    }

    /// <summary>A shard of the node will crash, and may then briefly lack the presences of other nodes.</summary>
    public void IgnoreReadsOf(SimulatedNode node) => _ignored = node;

    /// <summary>Whether no fault can make the node lose the key, if only briefly.</summary>
    public bool IsUndisturbed(SimulatedNode node, string key) =>
        node != _ignored && Leases.TryGetValue(key, out var lease) && !MayBeLost(lease);

    public override void Published(SimulatedNode node, int shard, PublishedView before, ChangeBatch batch, bool isRelease)
    {
        foreach (var diff in batch.AllDiffs.Where(_ => node != _ignored))
        {
            var changes = diff.Events.Concat(diff.Moves.Select(move => PresenceEvent.Updated(move.From, move.To)));
            foreach (var (kind, presence, _, reason) in changes.Where(change => Leases.ContainsKey(change.Presence.Key)))
            {
                var lease = Leases[presence.Key];
                _everHeld[(presence.Node.Incarnation.ProcessId, presence.Key)] = true;
                if (presence.SinceUnixSeconds != lease.Since || (presence.IsInvisible != lease.IsInvisible && !lease.WasHidden))
                    throw Violation($"{node} lists {presence} with another visibility or join time");

                var mayLeave = lease.WasHidden || (reason == LeaveReason.LeaseExpired && lease.WrittenAt is null);
                if (kind == PresenceEventKind.Left && !diff.After.Contains(presence.Key) && MustBeListed(lease, node) && !mayLeave)
                    throw Violation($"{node} shows {presence} offline ({reason})");
            }
        }
    }

    public override void LeaseRequestReceiving(SimulatedNode node, LeaseMessage.LeaseRequest request)
    {
        // A renewal counts from its arrival, which a silent link can delay until after its call has returned.
        foreach (var renewal in request.Calls.OfType<LeaseCall.Renewal>())
            Leases[renewal.Id.Key].RenewalEndedAt = SimulatedTable.UtcNowOf(node);
    }

    public override void Reported(SimulatedNode node, KeyEvent report)
    {
        var lease = Leases[report.Presence.Key];
        var mustBeOnline = lease is { WrittenAt: not null, WasHidden: false } && MustBeListed(lease, node);
        if (report is { ChangesKey: true, IsLeave: true } && node != _ignored && mustBeOnline)
            throw Violation($"{node} reports {report.Presence} as gone");
    }

    public override void TimePassed(SimulatedCluster cluster)
    {
        var now = cluster.Events.Now;

        // A removal does not count what a silent holder has yet to end.
        if (Leases.Values.FirstOrDefault(lease => lease.WasMissedByEnd && !MayBeLost(lease)) is { } missed)
            throw Violation($"an end of {missed.Id} found nothing, although its track had returned");

        foreach (var node in cluster.Running.Where(node => node.IsReady && node != _ignored))
        {
            foreach (var lease in Leases.Values.Where(lease => now - lease.WrittenAt > ReplicatedWithin))
            {
                var listed = node.ShardOf(lease.Id.Topic).View.GetAllById(lease.Id);
                var kept = listed.Where(presence => !_losing.Contains(presence.Node.Incarnation.ProcessId)).ToList();
                var newest = kept.MaxBy(presence => presence.Term);
                var newestLive = kept.Where(presence => !IsOfUndetectedCrash(presence, node)).MaxBy(presence => presence.Term);
                var isOver = lease.HasEnded || now - lease.ExpiresAt > ReplicatedWithin + lease.Lateness;
                if (newestLive is not null && isOver)
                    throw Violation($"{node} lists {newestLive}, which has {(lease.HasEnded ? "ended" : "expired")}");
                if (lease.WasHidden && newestLive is { IsInvisible: false })
                    throw Violation($"{node} shows {newestLive}, which was hidden");
                if (MustBeListed(lease, node) && (newest?.LeaveGrace != lease.LeaveGrace || !newest.Meta.StructurallyEquals(lease.Meta)))
                    throw Violation($"{node} does not list the last write of {lease.Id}, but {newest?.ToString() ?? "nothing"}");
            }
        }
    }

    /// <summary>Call it when all leases are over.</summary>
    public void RequireLastSeen(SimulatedCluster cluster)
    {
        foreach (var node in cluster.Running)
        {
            foreach (
                var lease in Leases.Values.Where(lease =>
                    lease is { HasEnded: false, WasHidden: false, WrittenAt: not null } && !MayBeLost(lease)
                )
            )
            {
                var seenAt = node.LastSeen.Find(lease.Id.Key);
                var isAtRenewal = seenAt >= lease.RenewalBeganAt && seenAt <= lease.RenewalEndedAt + (OfferDelayMax + lease.Lateness).Ticks;
                var errorMs = (seenAt - lease.RenewalBeganAt) / TimeSpan.TicksPerMillisecond;
                if (lease.IsInvisible ? seenAt is not null : !isAtRenewal)
                    throw Violation($"on {node}, {lease.Id} was last seen {errorMs} ms after its last renewal began");
            }
        }
    }

    private bool IsOfUndetectedCrash(Presence presence, SimulatedNode reader) =>
        _crashed.Contains(presence.Node.Incarnation.ProcessId) && reader.Directory.IsLive(presence.Node);

    private bool MayBeLost(ExpectedLease lease) => _losing.Exists(process => _everHeld.Contains((process, lease.Id.Key)));

    private bool MustBeListed(ExpectedLease lease, SimulatedNode node) =>
        !lease.HasEnded && node.Cluster.Events.Now < lease.ExpiresAt && !MayBeLost(lease);
}
