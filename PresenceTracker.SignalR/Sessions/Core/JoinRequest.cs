using PresenceTracker.SignalR.Feeds;

namespace PresenceTracker.SignalR.Sessions.Core;

/// <summary>The presence that a connection wants in a topic, and what it wants to receive. Every join and watch is one.</summary>
/// <param name="Key">The key to be present under; null for no presence.</param>
/// <param name="Feed">What the client receives from the topic; null keeps its current feed.</param>
internal sealed record JoinRequest(string Topic, string? Key, Meta Meta, FeedKind? Feed)
{
    public CallOrigin Origin { get; init; }

    /// <summary>Whether an existing presence stays as it is.</summary>
    public bool KeepsPresence { get; init; }

    /// <summary>For a socket, the feed of the whole channel.</summary>
    public IFeedSource? Channel { get; init; }

    /// <inheritdoc cref="SubscriptionSpec.NeedsListAccess"/>
    public bool NeedsListAccess { get; init; }

    /// <inheritdoc cref="SubscriptionSpec.PublishOnlyKey"/>
    public string? PublishOnlyKey { get; init; }
}

/// <summary>The party that makes a call for a connection.</summary>
internal enum CallOrigin
{
    /// <summary>The client, through a built-in endpoint. It cannot change a presence that the server has tracked.</summary>
    Client,

    /// <summary>The application's hub, on behalf of the client.</summary>
    Application,

    /// <summary>The application, to track the connection without the client's knowledge.</summary>
    ServerTracking,
}
