using System.Globalization;

namespace PresenceTracker.Simulator.Workloads;

/// <summary>Generates random client operations on all nodes, and tracks which presences must be listed as a result.</summary>
internal sealed class Workload(SimulatedCluster cluster, Prng prng)
{
    private const int BatchMax = 40;
    private const int PaddingMax = 150;
    private const int MessageBytesMax = 1_000;
    private const int CatchUpMax = 100;
    private const int MovingLeasesMax = 4;
    private const int LongLeasesMax = 2;
    private const int LastRequests = 10;
    private static readonly TimeSpan CatchUpWithin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan GraceMax = TimeSpan.FromSeconds(3);

    /// <summary>A leave grace that outlasts the run. It exposes presences that are wrongly kept for their grace.</summary>
    public static readonly TimeSpan LongGrace = TimeSpan.FromHours(1);

    private readonly SortedDictionary<ulong, List<Client>> _clients = [];
    private readonly List<MovingLease> _leases = [];
    private readonly Moderator _moderator = new(cluster, prng.Fork());
    private int _lastClient;
    private int _lastMeta;

    /// <summary>Whether clients have stopped starting operations.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>The active leases that can move between nodes. Exactly one node must hold each.</summary>
    public IEnumerable<MovingLease> Leases => _leases.Where(lease => !lease.IsEnded);

    public void Start()
    {
        var count = prng.Next(MovingLeasesMax + 1);
        for (var number = 1; number <= count; number++)
        {
            var lease = new MovingLease(
                NewLeaseId("MovingLease", number),
                NewMeta(),
                LeaseDuration(),
                prng.Chance(0.5) ? LongGrace : TimeSpan.Zero
            );
            _leases.Add(lease);
            cluster.Events.After(cluster.Options.FaultPhaseDuration * prng.NextDouble(), () => KeepRenewing(lease));
            if (prng.Chance(0.4))
            {
                cluster.Events.After(cluster.Options.FaultPhaseDuration * prng.NextDouble(), () => End(lease));
            }
        }

        StartLongLeases();
    }

    /// <summary>Stops new operations. Leases are still renewed.</summary>
    public void Stop() => IsStopped = true;

    /// <summary>Whether a client of the node is waiting for the result of a change.</summary>
    public bool IsBusy(SimulatedNode node) =>
        _clients.TryGetValue(node.ProcessId, out var clients)
        && clients.Exists(client => client.IsBusy && !client.IsRenewing && !client.IsEnded);

    /// <summary>Returns the presences that must be listed for the node's clients.</summary>
    public IEnumerable<(PresenceId Id, Meta Meta)> ExpectedOf(SimulatedNode node) =>
        from client in _clients.GetValueOrDefault(node.ProcessId) ?? []
        where !client.IsEnded
        from entry in client.Live
        select (entry.Key, entry.Value);

    /// <summary>Picks a random started node, which may be paused. Returns null if there is none.</summary>
    public SimulatedNode? AnyNode()
    {
        var started = cluster.Running.Where(node => node.Shards.Count > 0).ToList();
        return started.Count == 0 ? null : prng.Pick(started);
    }

    /// <summary>Picks whether a request makes its presence invisible or visible. Usually null, which requests no change.</summary>
    public bool? NextInvisibility() => cluster.Options.HasInvisiblePresences && !IsStopped && prng.Chance(0.3) ? prng.Chance(0.6) : null;

    public void ShardsStarted(SimulatedNode node)
    {
        _clients[node.ProcessId] = [];
        for (var topic = 0; topic < cluster.Options.Topics; topic++)
        {
            if (prng.Chance(0.6))
            {
                Subscribe(node, topic);
            }
        }

        ScheduleNext(node);
    }

    /// <summary>Tracks one permanent presence on the node.</summary>
    public void Join(SimulatedNode node)
    {
        var owner = new SimulatedOwner(OwnerKind.Actor, $"{OwnerKind.Actor}:{++_lastClient}", LeaseDuration());
        Add(new Client(node, owner, [new PresenceId("topic0", "key0", owner.Id)], TimeSpan.Zero));
    }

    /// <summary>Tracks the client's presences, and includes the client in the random operations.</summary>
    public void Add(Client client)
    {
        _clients[client.Node.ProcessId].Add(client);
        client.TrackAll(NewMeta);
    }

    /// <summary>Sends requests that race with the node's graceful leave.</summary>
    public void NodeLeaving(SimulatedNode node)
    {
        for (var i = 0; i < LastRequests; i++)
        {
            node.Schedule(3 * cluster.LocalDelay(node), () => ActUnlessStopped(node));
        }
    }

    /// <summary>Sends a burst of requests, as clients do after a shard crash.</summary>
    public void ShardCrashed(SimulatedNode node)
    {
        for (var i = prng.Next(CatchUpMax + 1); i > 0; i--)
        {
            node.Schedule(CatchUpWithin * prng.NextDouble(), () => CatchUp(node));
        }
    }

    // Prefer updates: one made soon after the crash is missing from the first chunk of the new epoch that a peer receives.
    private void CatchUp(SimulatedNode node)
    {
        var tracked = _clients[node.ProcessId].FindAll(client => !client.IsBusy && !client.IsEnded && client.IsTracked);
        if (IsStopped || tracked.Count == 0 || prng.Chance(0.2))
        {
            ActUnlessStopped(node);
            return;
        }

        var updated = prng.Pick(tracked);
        updated.Update(prng.Pick([.. updated.Live.Keys]), NewMeta());
    }

    private void ScheduleNext(SimulatedNode node) =>
        node.Schedule(prng.Exponential(TimeSpan.FromSeconds(1 / cluster.Options.OperationsPerSecond)), () =>
        {
            if (ActUnlessStopped(node))
            {
                ScheduleNext(node);
            }
        });

    private bool ActUnlessStopped(SimulatedNode node)
    {
        if (!IsStopped)
        {
            Act(node);
        }

        return !IsStopped;
    }

    private void Act(SimulatedNode node)
    {
        if (prng.Chance(0.2))
            node.Delivery.ToggleGroup(NextGroup());
        if (prng.Chance(0.5))
            node.Delivery.Send(NextGroup(), prng.Next(MessageBytesMax));
        node.Delivery.MaySlowDown();
        var clients = _clients[node.ProcessId];
        clients.RemoveAll(client => client.IsEnded && !client.IsBusy);
        var free = clients.FindAll(client => !client.IsBusy && !client.IsEnded);
        switch (prng.Next(10))
        {
            case 0 or 1 or 2 when clients.Count < cluster.Options.Keys:
                AddClient(node, clients);
                break;
            case 3 or 4 or 5 or 6 when free.Find(client => client.IsTracked) is not null:
                var updated = prng.Pick(free.FindAll(client => client.IsTracked));
                if (NextInvisibility() is { } isInvisible)
                    updated.SetInvisible(prng.Pick([.. updated.Live.Keys]), isInvisible);
                else
                    updated.Update(prng.Pick([.. updated.Live.Keys]), NewMeta());
                if (prng.Chance(0.1))
                {
                    updated.End();
                }

                break;
            case 7 when free.Count > 0:
                var changed = prng.Pick(free);
                if (changed.Live.Count > 1 && prng.Chance(0.5))
                {
                    changed.Untrack(prng.Pick([.. changed.Live.Keys]));
                }
                else if (changed.IsTracked && prng.Chance(0.3))
                {
                    changed.UntrackOwner();
                }
                else if (changed.IsTracked)
                {
                    changed.UntrackAll();
                }
                else
                {
                    changed.TrackAll(NewMeta);
                }

                break;
            case 8 when free.Count > 0:
                var ended = prng.Pick(free);
                if (prng.Chance(0.2))
                    _moderator.Refresh(ended);
                else if (ended.IsTracked && prng.Chance(0.2))
                    _moderator.Remove(ended);
                else
                    End(ended);
                break;
            case 9:
                ChangeSubscribers(node);
                break;
            default:
                AddClient(node, clients);
                break;
        }
    }

    private void End(Client client)
    {
        if (client.Owner.Kind == OwnerKind.Connection && client.IsTracked && prng.Chance(0.3))
        {
            client.Reconnect();
        }
        else
        {
            client.End(repeatsLoss: prng.Chance(0.3), isUntracked: prng.Chance(0.2));
        }
    }

    private void AddClient(SimulatedNode node, List<Client> clients)
    {
        var number = ++_lastClient;
        var kind = prng.Pick(Enum.GetValues<OwnerKind>());
        var owner = new SimulatedOwner(
            kind,
            kind == OwnerKind.Lease ? $"{WriteOperation.LeasePrefix}{number}" : $"{kind}:{number}",
            LeaseDuration()
        );
        var topic = $"topic{prng.Next(cluster.Options.Topics)}";
        var count = prng.Chance(0.1) ? prng.Between(2, BatchMax) : 1;
        var grace =
            kind == OwnerKind.Connection && prng.Chance(0.7)
                ? prng.Chance(0.2)
                    ? LongGrace
                    : GraceMax * prng.NextDouble()
                : TimeSpan.Zero;
        var keys = prng.Pick(Enumerable.Range(0, Math.Max(count, cluster.Options.Keys)), count);
        var client = new Client(node, owner, [.. keys.Select(key => new PresenceId(topic, $"key{key}", owner.Id))], grace);
        clients.Add(client);
        client.TrackAll(NewMeta);
        if (kind == OwnerKind.Lease)
        {
            ScheduleRenewal(node, client);
        }

        if (prng.Chance(0.05))
        {
            client.End();
        }
    }

    private static void ScheduleRenewal(SimulatedNode node, Client client) => node.Schedule(client.Owner.Lease / 3, () =>
        {
            if (client.IsEnded)
            {
                return;
            }

            if (!client.IsBusy && client.IsTracked)
            {
                client.Renew();
            }

            ScheduleRenewal(node, client);
        });

    private void StartLongLeases()
    {
        for (var number = prng.Next(LongLeasesMax + 1); number > 0; number--)
        {
            var lease = new LongLease(
                cluster,
                new MovingLease(NewLeaseId("LastingLease", number), NewMeta(), LongLease.Duration),
                prng.Fork()
            );
            var end = cluster.Options.FaultPhaseDuration * prng.NextDouble();
            cluster.Events.After(end * prng.NextDouble(), () => lease.KeepRenewing(until: default(MonotonicTime) + end));
        }
    }

    private PresenceId NewLeaseId(string kind, int number) =>
        new($"topic{prng.Next(cluster.Options.Topics)}", $"key{prng.Next(cluster.Options.Keys)}", $"{kind}:{number}");

    private void KeepRenewing(MovingLease lease)
    {
        if (!lease.IsEnded)
        {
            if (AnyNode() is { } node)
            {
                lease.RenewThrough(node);
            }

            cluster.Events.After(lease.Duration / 3, () => KeepRenewing(lease));
        }
    }

    private void End(MovingLease lease)
    {
        if (prng.Chance(0.5) && AnyNode() is { } node)
        {
            lease.EndThrough(node);
        }
        else
        {
            lease.Abandon();
        }
    }

    private TimeSpan LeaseDuration() => prng.Between(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(6));

    private void ChangeSubscribers(SimulatedNode node)
    {
        var subscribers = node.Publisher.Subscribers;
        if (subscribers.Count > 0 && prng.Chance(0.5))
        {
            node.Tell(Part.Publisher, new SimulatedPublisher.Unsubscribed(prng.Pick(subscribers)));
        }
        else
        {
            Subscribe(node, prng.Next(cluster.Options.Topics));
        }
    }

    private void Subscribe(SimulatedNode node, int topic)
    {
        var name = $"topic{topic}";
        node.Tell(node.ShardOf(name).Name, new SubscribeRequest(node, new Subscriber(name)));
    }

    /// <summary>Picks a random message group. There is one group per topic.</summary>
    private ulong NextGroup() => (ulong)prng.Next(cluster.Options.Topics);

    private Meta NewMeta()
    {
        var padding = new string('x', prng.Chance(0.3) ? prng.Next(PaddingMax) : 0);
        var text = string.Create(CultureInfo.InvariantCulture, $$"""{"n":{{++_lastMeta}},"p":"{{padding}}"}""");
        return Meta.TryParse(text, out _)!;
    }
}
