using System.Globalization;
using System.Net;

namespace PresenceTracker.Discovery;

/// <summary>
/// The aliases under which each seed is contacted: its configured address, and the IP addresses that its host name resolves to.
/// Akka.Remote drops messages that are not addressed exactly as the node advertises itself (<c>localhost</c> instead of
/// <c>127.0.0.1</c>), and the right alias is not known in advance. Once a node is live at one alias, the others are dropped. When it is
/// no longer live, the name is resolved again, because its replacement may have a different address.
/// </summary>
/// <param name="seeds">The seeds as written; at most <paramref name="countMax"/>.</param>
/// <param name="self">The host and port that this node advertises. It may be one of the seeds, since all nodes can share one list.</param>
/// <param name="countMax">The maximum number of addresses to contact.</param>
internal sealed class SeedAliases(ImmutableArray<string> seeds, string self, int countMax)
{
    // If a name resolves to many machines, a few are enough, because each node reports all the others.
    private const int ResolvedMax = 8;

    private readonly SortedDictionary<string, ImmutableArray<string>> _bySeed = new(
        seeds.Where(seed => seed != self).Distinct(StringComparer.Ordinal).ToDictionary(seed => seed, seed => ImmutableArray.Create(seed)),
        StringComparer.Ordinal
    );

    private readonly HashSet<string> _answered = new(StringComparer.Ordinal);
    private readonly IPAddress? _ownAddress = IPAddress.TryParse(NodeAddress.HostOf(self), out var address) ? address : null;
    private IReadOnlySet<string> _live = ImmutableHashSet<string>.Empty;

    /// <summary>The addresses to contact: one alias of each seed, then as many other aliases as the limit allows.</summary>
    public ImmutableArray<string> All =>
        [
            .. _bySeed
                .Values.SelectMany(aliases => aliases.Take(1))
                .Concat(_bySeed.Values.SelectMany(aliases => aliases.Skip(1)))
                .Distinct(StringComparer.Ordinal)
                .Take(countMax),
        ];

    /// <summary>Whether a configured seed is this node's address, or a name that has resolved to it.</summary>
    public bool IncludesSelf { get; private set; } = seeds.Contains(self, StringComparer.OrdinalIgnoreCase);

    /// <summary>The seeds that still need a DNS lookup, with their host names.</summary>
    public IEnumerable<(string Seed, string Host)> PendingLookups =>
        _bySeed.Keys.Where(NeedsLookup).Select(seed => (seed, NodeAddress.HostOf(seed)));

    /// <summary>Treats the discovered addresses that have a host name as seeds, replacing those of the previous call.</summary>
    /// <returns>The other addresses, which need no lookup.</returns>
    public ImmutableArray<string> SetDiscovered(ImmutableArray<string> found)
    {
        var named = found.RemoveAll(address => IPAddress.TryParse(NodeAddress.HostOf(address), out _));
        foreach (var gone in _bySeed.Keys.Except(seeds, StringComparer.Ordinal).Except(named, StringComparer.Ordinal).ToList())
        {
            _bySeed.Remove(gone);
            _answered.Remove(gone);
        }

        foreach (var seed in named.Where(seed => seed != self))
            _bySeed.TryAdd(seed, [seed]);

        KeepLiveAliases();
        return found.RemoveRange(named);
    }

    /// <summary>Records the addresses that a seed's host name now resolves to.</summary>
    /// <returns>Whether the addresses to contact have changed.</returns>
    public bool Resolved(string seed, IEnumerable<IPAddress> addresses)
    {
        // Discovery may have removed the seed while the lookup was running.
        if (!_bySeed.ContainsKey(seed) || !NeedsLookup(seed))
        {
            return false;
        }

        var port = int.Parse(seed.AsSpan(seed.LastIndexOf(':') + 1), CultureInfo.InvariantCulture);
        List<IPAddress> found = [.. addresses];
        var isSelf = true;
        if (IsOwnName(found, port))
        {
            found.Clear();
        }
        else if (found.RemoveAll(address => AliasOf(address, port) == self) > 0)
        {
            // The name includes this node. An address of the other family is probably this machine too, such as ::1 for localhost.
            found.RemoveAll(address => address.AddressFamily != _ownAddress!.AddressFamily);
        }
        else
        {
            isSelf = false;
        }

        IncludesSelf |= isSelf && seeds.Contains(seed, StringComparer.Ordinal);

        // Skip scoped addresses such as fe80::1%2, which no node advertises.
        var aliases = found.Select(address => AliasOf(address, port)).Where(alias => NodeAddress.IsValid(alias)).Take(ResolvedMax);
        var before = _bySeed[seed];

        // If the seed has advertised an IP address before, assume that it still does. Also contacting it by name could delay it for
        // seconds, because the two connections would keep replacing each other.
        var next = (isSelf || _answered.Contains(seed) ? aliases : aliases.Prepend(seed)).Distinct().ToImmutableArray();
        if (next.IsEmpty && !isSelf)
        {
            return false;
        }

        _bySeed[seed] = next;
        KeepLiveAliases();
        return !_bySeed[seed].ToHashSet(StringComparer.Ordinal).SetEquals(before);
    }

    /// <summary>Records the addresses of the other nodes that are now live.</summary>
    /// <returns>Whether there are fewer addresses to contact than before.</returns>
    public bool SetLiveNodes(IReadOnlySet<string> live)
    {
        _live = live;
        return KeepLiveAliases();
    }

    /// <summary>The seeds that have never responded at any alias, except those that resolve only to this node.</summary>
    public IEnumerable<string> Silent =>
        _bySeed.Where(seed => !seed.Value.IsEmpty && !_answered.Contains(seed.Key)).Select(seed => seed.Key);

    // A name that the seed itself advertises needs no lookup here, because Akka.Remote resolves it for each connection.
    private bool NeedsLookup(string seed) =>
        !IPAddress.TryParse(NodeAddress.HostOf(seed), out _)
        && !_bySeed[seed].Any(_live.Contains)
        && !(_answered.Contains(seed) && _bySeed[seed].Contains(seed));

    // Many machines resolve their own name only to loopback addresses. With this node's port, the seed must be this node.
    private bool IsOwnName(List<IPAddress> found, int port) =>
        found.Count > 0
        && found.TrueForAll(IPAddress.IsLoopback)
        && self.EndsWith($":{port}", StringComparison.Ordinal)
        && (_ownAddress is null || !IPAddress.IsLoopback(_ownAddress));

    private static string AliasOf(IPAddress address, int port) => $"{new IPEndPoint(address, port)}";

    // For each seed with a live alias, marks it as answered and drops its other aliases. Returns whether any was dropped.
    private bool KeepLiveAliases()
    {
        var hasChanged = false;
        foreach (var (seed, aliases) in _bySeed.Where(entry => entry.Value.Any(_live.Contains)).ToList())
        {
            var liveAliases = aliases.RemoveAll(alias => !_live.Contains(alias));
            _answered.Add(seed);
            _bySeed[seed] = liveAliases;
            hasChanged |= liveAliases.Length < aliases.Length;
        }

        return hasChanged;
    }
}
