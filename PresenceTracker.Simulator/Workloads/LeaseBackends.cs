namespace PresenceTracker.Simulator.Workloads;

/// <summary>The backends of a <see cref="LeaseHandoverSimulation"/>. Each has one lease, and makes one call at a time.</summary>
/// <param name="leases">Receives what each backend expects, by key.</param>
internal sealed class LeaseBackends(SimulatedCluster cluster, SortedDictionary<string, ExpectedLease> leases, Prng prng)
{
    public static readonly TimeSpan AgeAtHandover = TimeSpan.FromSeconds(4);

    // A call that takes this long has met a silent holder. The takeover that follows can still be in progress.
    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan TakeoverMax = TimeSpan.FromSeconds(2);

    private readonly List<SimulatedNode> _avoided = [];
    private readonly List<SimulatedNode> _stopping = [];

    // With large metas, a handover needs several messages.
    private readonly string _padding = new('x', prng.Pick<int>([0, 2_000]));
    private int _lastMeta;

    /// <summary>Tracks the leases.</summary>
    /// <param name="expiringShare">The share of them that expire during the first handover.</param>
    public void Populate(SimulatedNode node, double expiringShare)
    {
        for (var count = 0; count < 40; count++)
            Create(node, prng.Chance(expiringShare) ? AgeAtHandover + NextDelay() : NextDuration());
    }

    /// <summary>Tracks leases through random nodes, for backends that make no further call.</summary>
    public void PopulateQuietly(int count, TimeSpan duration)
    {
        for (; count > 0; count--)
            Create(AnyNode(), duration);
    }

    /// <summary>Tracks a lease through one node, and ends it through any node as soon as that call has returned.</summary>
    public void TrackAndEnd() => Create(AnyNode(), NextDuration(), then: lease => End(lease, AnyNode()));

    /// <summary>Returns a delay that ends in some step of a handover that begins now.</summary>
    public TimeSpan NextDelay() =>
        prng.Between(TimeSpan.Zero, prng.Chance(0.7) ? 10 * cluster.Options.DelayMean : TimeSpan.FromMilliseconds(150));

    /// <summary>Makes no more calls through a node, because its application has stopped.</summary>
    public void Avoid(SimulatedNode node) => _avoided.Add(node);

    public void WriteSoon(SimulatedNode stopping)
    {
        _stopping.Add(stopping);
        Create(stopping, NextDuration());
        foreach (var lease in leases.Values.Where(_ => prng.Chance(0.4)))
            cluster.Events.After(NextDelay(), () => Write(lease, stopping));
    }

    /// <summary>Renews some leases at their holder for so short a time that they expire while their receiver is still silent.</summary>
    public void RenewBriefly(SimulatedNode holder)
    {
        foreach (var lease in leases.Values.Where(lease => IsSettled(lease) && prng.Chance(0.2) && IsHeld(lease)))
            Call(lease, holder, Renewal(lease, holder, prng.Between(Silence / 2, Silence)), () => { });

        // A node that has released the lease forwards the renewal, and repeats it after 1 s of silence. The API has no shorter lease.
        bool IsHeld(ExpectedLease lease) => holder.ShardOf(lease.Id.Topic).Core.Set.GetLocal(lease.Id) is not null;

        bool IsSettled(ExpectedLease lease) =>
            !lease.HasEnded && cluster.Events.Now - lease.WrittenAt > TakeoverMax && lease.ExpiresAt - cluster.Events.Now > 4 * Silence;
    }

    private SimulatedNode AnyNode() => prng.Pick(cluster.Running.Except(_avoided).Where(node => node.IsReady).ToList());

    private TimeSpan NextDuration() => TimeSpan.FromSeconds(prng.Between(8.0, 16));

    private Meta NextMeta() => Meta.TryParse($$"""{"version":{{++_lastMeta}},"padding":"{{_padding}}"}""", out _)!;

    private void Create(SimulatedNode node, TimeSpan duration, Action<ExpectedLease>? then = null)
    {
        var id = new PresenceId($"room:{leases.Count % 3}", $"user{leases.Count}", $"lease:{leases.Count}");
        var grace = TimeSpan.FromSeconds(prng.Chance(0.2) ? 1 : 0);
        var lease = leases[id.Key] = new ExpectedLease(id, prng.Chance(0.2), cluster.UnixMilliseconds / 1000, grace);
        Call(lease, node, Renewal(lease, node, duration) with { IsInvisible = lease.IsInvisible }, () => then?.Invoke(lease));
    }

    private WriteOperation.Track Renewal(ExpectedLease lease, SimulatedNode node, TimeSpan duration)
    {
        (lease.Meta, lease.ExpiresAt, lease.RenewalBeganAt) = (NextMeta(), cluster.Events.Now + duration, SimulatedTable.UtcNowOf(node));
        lease.Duration = duration;
        return new(lease.Id, node.NextRef(), lease.Meta, lease.LeaveGrace, OrUpdate: true, duration, lease.Since)
        {
            IsInvisible = lease.WasHidden ? true : null,
        };
    }

    private void Write(ExpectedLease lease, SimulatedNode stopping)
    {
        // A lease that a departed node has lost is not taken over. Racing takeovers are the subject of the main simulation.
        var nodes = cluster.Running.Except(_avoided).Where(node => node.IsReady && ListsHolder(node)).ToList();
        if (nodes.Count == 0 || lease.WrittenAt is null || lease.HasEnded || lease.ExpiresAt - cluster.Events.Now < 4 * Silence)
            return;

        var node = nodes.Contains(stopping) && prng.Chance(0.3) ? stopping : prng.Pick(nodes);
        switch (prng.Next(9))
        {
            case 0 or 1:
                End(lease, node, isJustTracked: false);
                break;
            case 4:
                lease.WasHidden = !lease.IsInvisible;
                Call(lease, node, Renewal(lease, node, NextDuration()), MaybeAgain);
                break;
            case 5 when cluster.Events.Now - lease.WrittenAt > TakeoverMax:
                // A copy that misses this renewal would outlast it. As for an end, the guarantees need a round trip since the previous one.
                Call(lease, node, Renewal(lease, node, TimeSpan.FromSeconds(prng.Between(1.0, 2))), MaybeAgain);
                break;
            case 2 or 3:
                lease.Meta = NextMeta();
                Call(lease, node, new WriteOperation.Update(lease.Id, node.NextRef(), lease.Meta, Lease: NextDuration()), MaybeAgain);
                break;
            default:
                Call(lease, node, Renewal(lease, node, NextDuration()), MaybeAgain);
                break;
        }

        bool ListsHolder(SimulatedNode node) =>
            node.ShardOf(lease.Id.Topic)
                .View.GetAllById(lease.Id)
                .Any(presence => node.Directory.IsLive(presence.Node) && !node.Directory.HasWithdrawn(presence.Node));

        void MaybeAgain()
        {
            if (prng.Chance(0.5))
                Write(lease, stopping);
        }
    }

    private void End(ExpectedLease lease, SimulatedNode node, bool isJustTracked = true)
    {
        (lease.HasEnded, lease.WrittenAt) = (true, null);
        cluster.Trace.Write(node, $"ends {lease.Id}");
        if (prng.Chance(0.5))
        {
            node.Forwarding.RemoveOwner(lease.Id.Owner, disconnects: true, count => OnEnded(count > 0));
            return;
        }

        node.Forwarding.Write([WriteOperation.EndOf(lease.Id)], results =>
        {
            if (results is [{ Status: not TrackStatus.Unanswered and var status }])
                OnEnded(status == TrackStatus.Untracked);
        });

        void OnEnded(bool wasFound) => (lease.WrittenAt, lease.WasMissedByEnd) = (cluster.Events.Now, isJustTracked && !wasFound);
    }

    private void Call(ExpectedLease lease, SimulatedNode node, WriteOperation operation, Action then)
    {
        var (began, isFirst) = (cluster.Events.Now, lease.WrittenAt is null);
        lease.WrittenAt = null;
        cluster.Trace.Write(node, $"calls {operation.GetType().Name} for {lease.Id}");
        node.Forwarding.Write([operation], results =>
        {
            cluster.Trace.Write(node, $"gets {results?[0].Status} for {lease.Id}");
            if (operation is WriteOperation.Track)
                lease.RenewalEndedAt = SimulatedTable.UtcNowOf(node);
            if (results is null or [{ Status: TrackStatus.Unanswered }])
                return;

            // The guarantees do not cover an end within a round trip of a takeover, so the backend pauses after one.
            var isTakeover = !isFirst && results[0].Status == TrackStatus.Tracked;
            var duration = cluster.Events.Now - began;

            // A takeover from a silent holder can have the same term as that holder's offer. The guarantees let either win.
            if (isTakeover && duration >= Silence && !_stopping.Contains(node))
                return;

            var pause =
                duration >= Silence ? TakeoverMax
                : isTakeover ? Silence
                : TimeSpan.Zero;
            cluster.Events.After(pause, () =>
            {
                lease.WrittenAt = cluster.Events.Now;
                then();
            });
        });
    }
}

/// <summary>The state that a backend expects of its lease.</summary>
internal sealed record ExpectedLease(PresenceId Id, bool IsInvisible, long Since, TimeSpan LeaveGrace)
{
    public Meta Meta { get; set; } = Meta.Empty;

    public MonotonicTime ExpiresAt { get; set; }

    public TimeSpan Duration { get; set; }

    /// <summary>Until when an adopter may list it; null unless a holder has crashed.</summary>
    public MonotonicTime? AdoptedUntil { get; set; }

    /// <summary>How much later it may expire, because its holder has crashed.</summary>
    public TimeSpan Lateness => AdoptedUntil is { } until && until > ExpiresAt ? until - ExpiresAt : TimeSpan.Zero;

    /// <summary>When the backend made its last renewal, in UTC ticks.</summary>
    public long RenewalBeganAt { get; set; }

    /// <summary>When that call returned, or when the renewal reached a holder if that was later, in UTC ticks.</summary>
    public long RenewalEndedAt { get; set; }

    /// <summary>When the last call completed; null while its outcome is unknown.</summary>
    public MonotonicTime? WrittenAt { get; set; }

    /// <summary>Whether it was untracked, or its user was banned.</summary>
    public bool HasEnded { get; set; }

    /// <summary>Whether the call that ended it right after its track reported that there was no such lease.</summary>
    public bool WasMissedByEnd { get; set; }

    /// <summary>Whether a renewal has made it invisible.</summary>
    public bool WasHidden { get; set; }
}
