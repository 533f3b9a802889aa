using PresenceTracker.Protocol.Bans;
using PresenceTracker.Protocol.Reporting;

namespace PresenceTracker;

/// <summary>The topics that the tracker uses for itself.</summary>
internal static class ReservedTopics
{
    public const string Bans = BanLease.Topic;
    public const string Handlers = ReportingCore.Topic;
}
