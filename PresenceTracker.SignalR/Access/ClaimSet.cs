using System.Security.Claims;

namespace PresenceTracker.SignalR.Access;

/// <summary>A snapshot of the types and values of a principal's claims, for comparisons. Immutable.</summary>
internal sealed class ClaimSet(ClaimsPrincipal? user) : IEquatable<ClaimSet>
{
    private readonly Claim[] _claims = [.. user?.Claims ?? []];

    // Not stored, because most snapshots are never compared.
    private IEnumerable<(string Type, string Value)> Pairs => _claims.Select(claim => (claim.Type, claim.Value));

    public bool Contains(Claim claim) => Pairs.Contains((claim.Type, claim.Value));

    public bool Contains(ClaimSet other) => Pairs.ToHashSet().IsSupersetOf(other.Pairs);

    public bool Equals(ClaimSet? other) => other is not null && Pairs.ToHashSet().SetEquals(other.Pairs);

    public override bool Equals(object? obj) => Equals(obj as ClaimSet);

    public override int GetHashCode() => Pairs.Distinct().Aggregate(0, (hash, pair) => hash ^ pair.GetHashCode());
}
