namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// How a node finds other nodes and detects their failure with SWIM: nodes probe each other, and attach member updates to those messages.
/// An incarnation is one version of a node's identity. Cluster name, token and shard count must be the same on every node of a cluster.
/// </summary>
internal sealed record MembershipOptions
{
    /// <summary>
    /// The most updates that one message carries. The prototype in the SWIM paper carried 6, in a packet of 135 bytes. 16 updates take
    /// about 1 KB, or 4 KB with the longest addresses.
    /// </summary>
    public const int UpdatesPerMessageMax = 16;

    /// <summary>The most broadcast neighbors that the reply to a probe lists. A heuristic: far more than a node asks to probe.</summary>
    public const int NeighborsMax = 16;

    /// <summary>Separates clusters that can reach each other. 1 to 255 characters.</summary>
    public required string ClusterName { get; init; }

    /// <summary>1 to 256; must be the same on every node, because it decides which shard a topic belongs to.</summary>
    public required int ShardCount { get; init; }

    /// <summary>The addresses to contact first. Empty on a single node. The list may include this node's own address.</summary>
    public ImmutableArray<string> Seeds { get; init; } = [];

    /// <summary>Whether discovery is looking for more seeds. If so, they count as incomplete until a later list says otherwise.</summary>
    public bool AwaitsMoreSeeds { get; init; }

    /// <summary>Whether Akka.Cluster decides which nodes may be peers. If so, there are no seeds, and no others are admitted.</summary>
    public bool UsesAkkaCluster { get; init; }

    /// <inheritdoc cref="NodeRecord.HandsLeasesOver"/>
    internal bool HandsLeasesOver { get; init; }

    /// <summary>The secret that a node needs to join, besides the cluster name; null if any node that reaches this one may join.</summary>
    public SharedToken? Token { get; init; }

    /// <summary>Whether this node also connects to nodes that have no token, so that a running cluster can get one.</summary>
    internal bool AllowsNodesWithoutToken { get; init; }

    /// <summary>Null in an application's own actor system, whose port is not ours.</summary>
    internal DefaultPortOptions? DefaultPort { get; init; }

    /// <summary>The settings of the failure detector. Default: <see cref="SwimOptions.Lan"/>.</summary>
    public SwimOptions Swim { get; init; } = SwimOptions.Lan;

    /// <summary>
    /// How long this node keeps the presences of a down node. Default 20 min, as in Phoenix.Tracker (permdown_period). A shorter time costs
    /// a transfer after a partition, and a longer time costs memory.
    /// </summary>
    public TimeSpan RemovedAfter { get; init; } = TimeSpan.FromMinutes(20);

    /// <summary>How long a node waits for its seeds before it announces presences anyway (our choice): three contact attempts.</summary>
    public static readonly TimeSpan FirstContact = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How often this node contacts an address that has not answered or was lost less than <see cref="SlowContactAfter"/> ago, and how
    /// often it reminds a suspected node of the suspicion. Default 800 ms (our choice), so that a partition heals within 2 s after the
    /// network does. This holds even if the response to the first contact attempt falls into the 200 ms in which Akka.Remote drops
    /// messages after a failed connection.
    /// </summary>
    public TimeSpan ContactInterval { get; init; } = TimeSpan.FromMilliseconds(800);

    /// <summary>How long a lost address is contacted at the normal rate. Default 1 h (our choice): most returns come sooner.</summary>
    public TimeSpan SlowContactAfter { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// All addresses that have been lost for longer share one contact attempt per this interval, with no time limit. Default 10 s (our
    /// choice; the SWIM library foca announces itself every 65 s, but to two down members).
    /// </summary>
    public TimeSpan SlowContactInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long this node remembers that an incarnation was removed. Default 24 h, as foca does for down members.</summary>
    public TimeSpan RemovalRecordLifetime { get; init; } = TimeSpan.FromHours(24);

    /// <summary>How many removed incarnations are remembered. The oldest go first. Default 10,000 (our choice), about 2 MB.</summary>
    public int RemovalRecordsMax { get; init; } = 10_000;

    /// <summary>The most known addresses, live or lost. Default 1,000 (our choice), the largest cluster that we aim for.</summary>
    public int AddressesMax { get; init; } = 1_000;

    /// <exception cref="ArgumentException">Names every value that is outside its limits.</exception>
    internal void Validate()
    {
        var errors = new List<string>();
        Check(ClusterName.Length is >= 1 and <= 255, nameof(ClusterName), $"'{ClusterName}'", "must have 1 to 255 characters");
        Check(ShardCount is >= 1 and <= RecordCheck.ShardsMax, nameof(ShardCount), ShardCount, $"must be 1 to {RecordCheck.ShardsMax}");
        Check(RemovedAfter > TimeSpan.Zero, nameof(RemovedAfter), RemovedAfter, "must be positive");
        Check(ContactInterval > TimeSpan.Zero, nameof(ContactInterval), ContactInterval, "must be positive");
        Check(SlowContactAfter > TimeSpan.Zero, nameof(SlowContactAfter), SlowContactAfter, "must be positive");
        Check(SlowContactInterval > TimeSpan.Zero, nameof(SlowContactInterval), SlowContactInterval, "must be positive");
        Check(RemovalRecordLifetime > TimeSpan.Zero, nameof(RemovalRecordLifetime), RemovalRecordLifetime, "must be positive");
        Check(RemovalRecordsMax >= 1, nameof(RemovalRecordsMax), RemovalRecordsMax, "must be at least 1");
        Check(AddressesMax >= 1, nameof(AddressesMax), AddressesMax, "must be at least 1");
        Swim.Validate(errors);
        if (errors.Count > 0)
            throw new ArgumentException(string.Join("; ", errors));
        ValidateSeeds(Seeds);

        void Check(bool isValid, string option, object value, string rule)
        {
            if (!isValid)
                errors.Add($"{option} {rule}, but is {value}");
        }
    }

    /// <exception cref="ArgumentException">Names every seed that is not a valid address.</exception>
    internal void ValidateSeeds(ImmutableArray<string> seeds)
    {
        if (seeds.IsDefault)
            throw new ArgumentException($"{nameof(Seeds)} must be an array");
        if (seeds.Length > AddressesMax)
        {
            throw new ArgumentException(
                $"{nameof(Seeds)} must have at most {AddressesMax} entries ({nameof(AddressesMax)}), but has {seeds.Length}"
            );
        }

        var errors = seeds.Where(seed => !NodeAddress.IsValid(seed)).ToArray();
        if (errors.Length > 0)
        {
            throw new ArgumentException($"{nameof(Seeds)} must be {NodeAddress.Form}, but are {string.Join(", ", errors)}");
        }
    }
}
