namespace PresenceTracker.EndToEndTests.Support.Processes;

/// <summary>
/// The commands that a test can run in a node's process with <c>NodeProcess.AskAsync</c>. Times are Stopwatch timestamps.
/// </summary>
internal sealed class NodeCommands : IAsyncDisposable
{
    /// <summary>The owner of all presences. It outlasts the test, has no leave grace, and ends with its node.</summary>
    public static readonly Owner Owner = Owner.Lease(TimeSpan.FromHours(24), "test");

    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(5);

    // The subscriptions, by topic. Each checks its diffs by applying them to a list.
    private readonly Dictionary<string, CheckedSubscription> _subscriptions = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<NodeReply.SeenEvent> _news = [];
    private PresenceNode? _node;
    private PresenceClient? _client;
    private Churn? _churn;
    private TimedReads? _reads;

    private Tracker Tracker => (_node ?? throw new InvalidOperationException("the node has not been started")).Tracker;

    public static PresenceClientOptions ClientOptions(IEnumerable<string> contactPoints, TimeSpan lease)
    {
        var options = new PresenceClientOptions { Lease = lease, Hocon = "akka.loglevel = WARNING" };
        foreach (var contact in contactPoints)
        {
            options.ContactPoints.Add(contact);
        }

        return options;
    }

    /// <summary>Starts the process's only node, and returns its address.</summary>
    public string Start(NodeProcessOptions from)
    {
        var options = new PresenceTrackerOptions
        {
            NodeHost = from.Host,
            NodePort = from.Port,
            NodePublicHost = NodeProcessOptions.PublicHost,
            NodePublicPort = from.PublicPort,
            LeaseHandover = false,
            Hocon = from.Hocon,
        };
        foreach (var seed in from.Seeds)
        {
            options.Seeds.Add(seed);
        }

        _node = PresenceNode.Start(options);
        return Tracker.Self.Address;
    }

    /// <returns>When the node became ready.</returns>
    public Task<long> AwaitReady() => WhenDone(Tracker.Ready);

    /// <returns>Why the tracker has stopped by itself.</returns>
    public Task<string> AwaitStopped() => Tracker.Stopped;

    public Task<NodeReply.Written> Track(string topic, string key, string meta) =>
        WriteAsync(() => Tracker.TrackAsync(topic, key, Owner, Metas.Parse(meta)));

    /// <returns>When the ban was in force.</returns>
    public Task<long> Ban(string key, string reason) => WhenDone(Tracker.BanAsync(key, TimeSpan.FromHours(1), reason));

    /// <summary>Tracks as a program outside the cluster, in a process without a node.</summary>
    public Task<NodeReply.Written> TrackFromOutside(string[] contactPoints, string topic, string key, TimeSpan lease)
    {
        _client = PresenceClient.Start(ClientOptions(contactPoints, lease));
        return WriteAsync(() => _client.TrackOrUpdateAsync(topic, key));
    }

    public Task<NodeReply.Written> Update(string topic, string key, string meta) =>
        WriteAsync(() => Tracker.UpdateAsync(topic, key, Owner, Metas.Parse(meta)));

    public Task<NodeReply.Written> Untrack(string topic, string key) => WriteAsync(() => Tracker.UntrackAsync(topic, key, Owner));

    /// <summary>Tracks the keys prefix-0, prefix-1 and so on, distributed round-robin over the topics.</summary>
    public Task<long> TrackMany(string[] topics, string keyPrefix, int count) =>
        WhenDone(
            Tracker.TrackManyAsync([
                .. GenerateKeys(topics, keyPrefix, count).Select(entry => new TrackRequest(entry.Topic, entry.Key, Owner, Meta.Empty)),
            ])
        );

    /// <summary>Untracks what <see cref="TrackMany"/> with the same arguments has tracked.</summary>
    public Task<long> UntrackMany(string[] topics, string keyPrefix, int count) =>
        WhenDone(Tracker.UntrackManyAsync([.. GenerateKeys(topics, keyPrefix, count).Select(entry => (entry.Topic, entry.Key, Owner))]));

    /// <summary>Starts tracking, updating and untracking presences at a steady rate.</summary>
    public bool StartChurn(string[] topics, string keyPrefix, int changesPerSecond)
    {
        _churn = new Churn(Tracker, topics, keyPrefix, changesPerSecond);
        return true;
    }

    public Task<NodeReply.Churned> StopChurn() => _churn!.StopAsync();

    /// <summary>Subscribes to the topics, checks their diffs, and records their events.</summary>
    public async Task<bool> Subscribe(params string[] topics)
    {
        foreach (var topic in topics)
        {
            _subscriptions.Add(topic, await CheckedSubscription.SubscribeAsync(Tracker, topic));
        }

        return true;
    }

    /// <summary>Waits for a matching event in a subscribed topic. An earlier event counts too.</summary>
    public Task<NodeReply.SeenEvent> AwaitEvent(string topic, string kind, string key) => _subscriptions[topic].AwaitEventAsync(kind, key);

    /// <summary>Returns the events of all subscribed topics, oldest first.</summary>
    public NodeReply.SeenEvent[] Events() =>
        [.. _subscriptions.Values.SelectMany(subscription => subscription.Events).OrderBy(seen => seen.At)];

    /// <summary>Waits for the subscriptions to catch up, and returns the errors found in their diffs.</summary>
    public async Task<string[]> DiffErrors() =>
        [
            .. (await Task.WhenAll(_subscriptions.Values.Select(subscription => subscription.ErrorsAsync(CatchUpTimeout)))).SelectMany(
                errors => errors
            ),
        ];

    public ListDigest Digest(string[] topics) => ListDigest.Of(Tracker, topics);

    /// <summary>Returns a digest of the lists at the moment when the node becomes ready.</summary>
    public async Task<NodeReply.ReadyWith> DigestOnceReady(string[] topics)
    {
        var at = await AwaitReady();
        return new NodeReply.ReadyWith(ListDigest.Of(Tracker, topics), at);
    }

    public NodeReply.Listed[] List(string topic) =>
        [
            .. Tracker
                .List(topic)
                .Select(presence => new NodeReply.Listed(
                    presence.Key,
                    presence.Owner,
                    presence.Ref,
                    $"{presence.Meta}",
                    presence.Node.Address
                )),
        ];

    public NodeReply.SeenNode[] Nodes() =>
        [
            .. Tracker.Nodes.Select(seen => new NodeReply.SeenNode(
                seen.Node.Address,
                $"{seen.Node.Incarnation}",
                $"{seen.State}",
                [.. seen.Contexts]
            )),
        ];

    /// <summary>Starts <see cref="TimedReads"/>, and returns the current time.</summary>
    public long StartReading(string topic, int nodesMin)
    {
        _reads = new TimedReads(Tracker, topic, nodesMin);
        return Stopwatch.GetTimestamp();
    }

    public NodeReply.ReadTimes StopReading() => _reads!.Stop();

    /// <summary>Downs an Akka.Cluster member.</summary>
    public bool Down(string address)
    {
        Akka.Cluster.Cluster.Get(_node!.System).Down(Address.Parse($"akka.tcp://{_node.System.Name}@{address}"));
        return true;
    }

    /// <summary>Starts an actor that subscribes to the topic's <c>PresenceNews</c>.</summary>
    public bool SubscribeToNews(string topic) => !_node!.System.ActorOf(Props.Create(() => new NewsListener(topic, _news))).IsNobody();

    /// <inheritdoc cref="NewsListener.CountKnownAsync"/>
    public Task<int> CountNewsListeners() => NewsListener.CountKnownAsync(_node!.System);

    /// <summary>Returns the changes that the actor from <see cref="SubscribeToNews"/> has received.</summary>
    public NodeReply.SeenEvent[] News() => [.. _news];

    public async ValueTask DisposeAsync()
    {
        if (_churn is not null)
        {
            await _churn.DisposeAsync();
        }

        _reads?.Dispose();
        foreach (var subscription in _subscriptions.Values)
        {
            await subscription.DisposeAsync();
        }

        if (_client is not null)
        {
            await _client.DisposeAsync();
        }

        if (_node is not null)
        {
            await _node.DisposeAsync();
        }
    }

    private static IEnumerable<(string Topic, string Key)> GenerateKeys(string[] topics, string prefix, int count) =>
        Enumerable.Range(0, count).Select(number => (topics[number % topics.Length], $"{prefix}-{number}"));

    private static async Task<long> WhenDone(Task task)
    {
        await task;
        return Stopwatch.GetTimestamp();
    }

    private static async Task<NodeReply.Written> WriteAsync(Func<Task<TrackResult>> write)
    {
        var at = Stopwatch.GetTimestamp();
        var result = await write();
        return new NodeReply.Written($"{result.Status}", result.Ref, at);
    }
}
