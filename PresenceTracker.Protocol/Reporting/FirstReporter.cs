using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Protocol.Reporting;

/// <summary>
/// A reporter is a node that sends events to a shared webhook or handler. If it finds no other reporter, it sends a reset, which voids
/// earlier reports. Of nodes that start together, only the oldest should do so. The others therefore wait until it has registered as a
/// reporter before they start their <see cref="ReportingCore"/>.
/// </summary>
internal static class FirstReporter
{
    /// <summary>The longest wait. The older members may not have the handler at all.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);

    /// <summary>How often a waiting node looks for the registration.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>Whether no reporter has registered under this name, and an older member may be about to.</summary>
    public static bool IsExpected(string name, TopicView registry, NodeDirectory directory) =>
        !registry.Contains(name)
        && directory.Staying.Any(other =>
            other.State != MemberState.Down && other.Record.Node.Incarnation.CompareTo(directory.Self.Incarnation) < 0
        );
}
