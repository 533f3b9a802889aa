namespace PresenceTracker.Protocol.Membership;

/// <summary>
/// Numbers the releases consecutively: 7 is release 0.7. A node forms a cluster with the previous release, and rejects earlier ones. It
/// accepts every later release, whose nodes decide for themselves.
/// </summary>
internal static class ReleaseNumber
{
    public const uint Own = 15;

    public const uint Previous = Own - 1;

    /// <summary>Names the rejected releases.</summary>
    public static string Unsupported { get; } = $"{NameOf(Previous - 1)} or earlier";

    /// <summary>What an operator must do about a node of an unsupported release.</summary>
    public static string Advice { get; } = $"Upgrade through {NameOf(Previous)}, or restart all nodes with the same release";

    public static bool IsSupported(uint release) => release >= Previous;

    public static string NameOf(uint release) => $"0.{release}";
}
