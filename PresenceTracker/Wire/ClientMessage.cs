using System.Text;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Wire;

/// <summary>
/// A message between a <see cref="PresenceClient"/> and a node's gateway. The client recovers from lost messages by retrying. The type
/// names match those in presence.proto.
/// </summary>
internal closed record ClientMessage
{
    private ClientMessage() { }

    /// <summary>
    /// A batch that renews leases, ends leases and counts topics. It is safe to repeat, which only extends the leases. The response is
    /// <see cref="ClientResults"/>; a failure has no response.
    /// </summary>
    public sealed record ClientCalls(ulong Token, ImmutableArray<LeaseCall> Leases, ImmutableArray<string> Topics) : ClientMessage;

    /// <summary>The results of the batch with the same token, in the order of its calls.</summary>
    public sealed record ClientResults(ulong Token, ImmutableArray<ClientResult> Leases, ImmutableArray<TopicCount> Topics) : ClientMessage;

    /// <summary>Subscribes to a topic. Its snapshot and later changes arrive as <see cref="News"/>.</summary>
    /// <param name="SubscriptionId">The subscription's id, which the client chooses and never reuses in a session.</param>
    public sealed record Follow(ulong Session, ulong SubscriptionId, string Topic) : ClientMessage;

    public sealed record Unfollow(ulong Session, ulong SubscriptionId) : ClientMessage;

    /// <summary>Acknowledges all <see cref="News"/> up to a sequence number. It is also sent every second as a heartbeat.</summary>
    public sealed record Heard(ulong Session, ulong Number) : ClientMessage;

    /// <param name="Number">The sequence number in the session, starting at 1. A client that detects a gap starts a new session.</param>
    /// <param name="Refusal">The error that ended the subscription, or null.</param>
    public sealed record News(
        ulong Session,
        ulong Number,
        ulong SubscriptionId,
        NewsKind Kind,
        ImmutableArray<PresenceEvent> Events,
        string? Refusal = null
    ) : ClientMessage;
}

/// <summary>The content of a <see cref="ClientMessage.News"/> message. The numeric values are part of the wire format.</summary>
internal enum NewsKind
{
    /// <summary>Changes to the topic. Without events, it is a heartbeat.</summary>
    Change = 0,

    /// <summary>A part of the topic's snapshot, with more to follow.</summary>
    PartOfState = 1,

    /// <summary>The last part of the topic's snapshot.</summary>
    EndOfState = 2,
}

/// <summary>The result of one lease call.</summary>
/// <param name="Refusal">The reason why the call was rejected, or null if it succeeded.</param>
internal readonly record struct ClientResult(TrackResult Result, string? Refusal = null)
{
    /// <summary>Replaces the reason when all reasons would not fit into the response, which the client would retry forever.</summary>
    public const string LimitExceeded = "Limit exceeded.";

    // The other half of the limit is enough for the short text of every call in a batch.
    private const int FullTextsBytesMax = WireLimits.RefusalsBytesMax / 2;

    /// <summary>Replaces the rejection reasons that exceed the size budget with <see cref="LimitExceeded"/>.</summary>
    public static void ShortenRefusals(Span<ClientResult> results)
    {
        var bytes = 0;
        foreach (ref var result in results)
        {
            if (result.Refusal is { } refusal && (bytes += Encoding.UTF8.GetByteCount(refusal)) > FullTextsBytesMax)
            {
                result = result with { Refusal = LimitExceeded };
            }
        }
    }
}
