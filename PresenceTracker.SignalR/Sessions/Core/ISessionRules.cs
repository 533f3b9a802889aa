using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>The facts that a <see cref="SessionCore"/> reads from the node's memory. No member waits or calls application code.</summary>
internal interface ISessionRules
{
    PresenceHubOptions Options { get; }

    Shedding Shedding { get; }

    /// <summary>Counts a client's update toward the rate from which the node sheds.</summary>
    void CountUpdate();

    /// <summary>Returns why the key, or one of these users, may not use the topic; null if they may.</summary>
    /// <param name="topic">Null to consider only bans from all topics.</param>
    Refusal? BanOf(string[] userIds, string? topic, string? key);

    /// <summary>Whether the tracker has the subscription's presence.</summary>
    bool IsListed(SubscriptionSpec spec);
}
