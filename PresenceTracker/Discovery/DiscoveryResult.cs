using PresenceTracker.Diagnostics;

namespace PresenceTracker.Discovery;

/// <summary>The result of one poll of a discovery method.</summary>
/// <param name="Addresses">Candidate node addresses, which may include this node. Null if the poll gave no information.</param>
internal sealed record DiscoveryResult(ImmutableArray<string>? Addresses, ImmutableArray<DiscoveryFault> Faults)
{
    public static DiscoveryResult Of(ImmutableArray<string> addresses) => new(addresses, []);

    /// <summary>Merges several results in order. The merged addresses are null if there are none.</summary>
    /// <param name="overLimit">The error to include if some lookups were skipped because of a limit.</param>
    public static DiscoveryResult Of(IReadOnlyCollection<DiscoveryResult> results, ImmutableArray<DiscoveryFault> overLimit)
    {
        ImmutableArray<string> addresses = [.. results.SelectMany(result => result.Addresses ?? []).Distinct(StringComparer.Ordinal)];
        return new DiscoveryResult(addresses.IsEmpty ? null : addresses, [.. overLimit, .. results.SelectMany(result => result.Faults)]);
    }

    public static DiscoveryResult Failed(DiscoveryFaultKind kind, string detail) =>
        new(null, [new DiscoveryFault(kind, 1, FailureText.Of(detail))]);
}

/// <summary>Discovery input that should have identified nodes but is unusable.</summary>
/// <param name="Count">The number of occurrences since the last poll.</param>
/// <param name="Detail">Text for the log; null for errors caused by unknown senders, which are only counted.</param>
internal sealed record DiscoveryFault(DiscoveryFaultKind Kind, long Count, string? Detail)
{
    /// <summary>Returns one error if the count exceeds the limit, and none otherwise.</summary>
    public static ImmutableArray<DiscoveryFault> IfOverLimit(int countMax, int count, string what) =>
        count > countMax
            ? [new(DiscoveryFaultKind.TooMany, count - countMax, $"it has {count} {what}, of which only {countMax} are used")]
            : [];
}

/// <summary>Why discovery input is unusable. The names are metric tag values.</summary>
internal enum DiscoveryFaultKind
{
    /// <summary>A lookup failed or returned no address.</summary>
    Unresolved,

    /// <summary>The file cannot be read.</summary>
    Unreadable,

    /// <summary>A line of the file, or an item from the callback, is not a valid address.</summary>
    BadLine,

    /// <summary>The number of addresses or the size of the file exceeds its limit.</summary>
    TooMany,

    /// <summary>Multicast datagrams cannot be sent or received.</summary>
    Unreachable,

    /// <summary>A datagram of another cluster, or of another version.</summary>
    Foreign,

    /// <summary>A datagram that is not a valid beacon, the multicast announcement of a node.</summary>
    Malformed,

    /// <summary>A beacon with this cluster's name, but with a missing, wrong or unexpected token proof.</summary>
    WrongToken,
}
