namespace PresenceTracker.Actors;

/// <summary>What a starting node with <c>WaitForPeers</c> is waiting for. Its actors write this, and any thread can read it.</summary>
internal sealed class PeerWait(bool isEnabled)
{
    private const int NamesMax = 5;
    private const string WayOut = "To start a new cluster instead, restart this node with WaitForPeers = false (--wait-for-peers off).";

    private volatile bool _isWaiting = isEnabled;
    private volatile string? _lookups;
    private volatile string? _addresses;

    public bool IsWaiting
    {
        get => _isWaiting;
        set => _isWaiting = value;
    }

    /// <summary>Null unless the node is waiting. It names no node or lookup, because readiness checks are public.</summary>
    public string? PublicReason => IsWaiting ? "The node is waiting for peers. The node's log has the cause." : null;

    /// <summary>Null unless the node is waiting. It omits the error of a lookup, which can contain a secret.</summary>
    public string? Reason =>
        !IsWaiting ? null
        : _lookups is { } lookups ? $"The node is waiting for peers: discovery using {lookups} has no result. Check that lookup. {WayOut}"
        : _addresses is { } addresses
            ? $"The node is waiting for peers: there is no response from {addresses}. "
                + $"Check the network, or remove the addresses of nodes that are gone. {WayOut}"
        : $"The node is waiting for peers: it has no list of the cluster's members yet. {WayOut}";

    public void SetPendingLookups(ImmutableArray<string> names) => _lookups = Summarize(names);

    public void SetUnansweredSeeds(ImmutableArray<string> addresses) => _addresses = Summarize(addresses);

    private static string? Summarize(ImmutableArray<string> names) =>
        names.IsEmpty
            ? null
            : string.Join(", ", names.Take(NamesMax)) + (names.Length > NamesMax ? $" and {names.Length - NamesMax} more" : "");
}
