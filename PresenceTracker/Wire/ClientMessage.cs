using System.Text;
using PresenceTracker.Protocol.Leases;
using PresenceTracker.Protocol.Replication;

namespace PresenceTracker.Wire;

/// <summary>
/// What a program outside the cluster and the gateway of a node say to each other. Whatever is lost is asked for again by the client.
/// </summary>
internal abstract record ClientMessage
{
    private ClientMessage() { }

    /// <summary>
    /// Renews and ends leases, and has topics counted. When it comes twice, a lease lasts from the second time on. Answered by
    /// <see cref="ClientResults"/>, or not at all.
    /// </summary>
    public sealed record ClientCalls(ulong Token, ImmutableArray<LeaseCall> Leases, ImmutableArray<string> Topics) : ClientMessage;

    /// <summary>What came of the calls with this token, in their order.</summary>
    public sealed record ClientResults(ulong Token, ImmutableArray<ClientResult> Leases, ImmutableArray<TopicCount> Topics) : ClientMessage;

    /// <summary>Begins a reading: who is in a topic, and each change after that, among the <see cref="News"/> of the session.</summary>
    /// <param name="Reading">The client's name for it, never used again in the session.</param>
    public sealed record Follow(ulong Session, ulong Reading, string Topic) : ClientMessage;

    public sealed record Unfollow(ulong Session, ulong Reading) : ClientMessage;

    /// <summary>How far the client has come; said each second, too, so that both know that the other is there.</summary>
    public sealed record Heard(ulong Session, ulong Number) : ClientMessage;

    /// <param name="Number">From 1 on without a gap over all readings of the session; who finds one begins another session.</param>
    /// <param name="Refusal">Why the reading is over; null if it is not.</param>
    public sealed record News(
        ulong Session,
        ulong Number,
        ulong Reading,
        NewsKind Kind,
        ImmutableArray<PresenceEvent> Events,
        string? Refusal = null
    ) : ClientMessage;
}

/// <summary>What news is about. The numbers are on the wire.</summary>
internal enum NewsKind
{
    /// <summary>What has changed in the topic; or nothing, as a sign of life.</summary>
    Change = 0,

    /// <summary>Some of those who are in the topic; more follow.</summary>
    PartOfState = 1,

    /// <summary>The last of those who are in the topic. Changes come after it.</summary>
    EndOfState = 2,
}

/// <summary>What came of one call about a lease.</summary>
/// <param name="Refusal">Why it was refused; null if it was not.</param>
internal readonly record struct ClientResult(TrackResult Result, string? Refusal = null)
{
    /// <summary>Replaces the reason when all reasons would not fit into the response, which the client would retry forever.</summary>
    public const string LimitExceeded = "Limit exceeded.";

    // With the short text for every call of a message, all refusals are still within their limit.
    private const int FullTextsBytesMax = WireLimits.RefusalsBytesMax / 2;

    /// <summary>Shortens the refusals that come after as many as fit.</summary>
    public static void Fit(Span<ClientResult> results)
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
