namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// The versions of the wire protocol that a node supports. Two nodes understand each other if they have a version in common. So you can
/// upgrade a cluster node by node, as long as each release still supports the previous release's version.
/// </summary>
internal readonly record struct ProtocolVersions(uint Oldest, uint Newest)
{
    /// <summary>The versions that this build supports.</summary>
    public static ProtocolVersions Own { get; } = new(4, 4);

    public bool Overlap(ProtocolVersions other) => Oldest <= other.Newest && other.Oldest <= Newest;

    /// <summary>Formats the versions as a rejection shows them: <c>4</c>, or <c>4 to 5</c>.</summary>
    public override string ToString() => Oldest == Newest ? $"{Newest}" : $"{Oldest} to {Newest}";
}
