using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker.Protocol.Presences;

/// <summary>The topics that the tracker uses for itself.</summary>
internal static class ReservedTopics
{
    /// <summary>Nodes of 0.14 list their bans here, as leases. This release writes nothing to it, and hides what they write.</summary>
    public const string Bans = "presence:bans";

    public const string Handlers = ReportingCore.Topic;
}
