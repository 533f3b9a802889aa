using PresenceTracker.Wire;

namespace PresenceTracker.Clients;

/// <summary>Lets an outside client prove to the gateway (the actor that serves it) that it has the cluster's secret token.</summary>
/// <remarks>An eavesdropper can reuse a proof at the gateway, but cannot recover the token or join the cluster with it.</remarks>
internal static class GatewayToken
{
    // The signed text differs from those of the handshake and of discovery, so the proof is not valid there.
    private static ReadOnlySpan<byte> Statement => "gateway\0"u8;

    public static ImmutableArray<byte> ProofOf(SharedToken? token) => token?.Prove(Statement) ?? default;

    public static bool IsProven(SharedToken token, ImmutableArray<byte> proof) => token.IsProven(Statement, proof.AsSpan());

    /// <summary>Returns the response to a request without a valid proof, or null if the message expects no response.</summary>
    public static ClientMessage? Reject(ClientMessage request)
    {
        var reason = RefusedByClusterException.TokenRequired;
        switch (request)
        {
            case ClientMessage.ClientCalls calls: // A batch of calls. Its Token is only a request id.
                var results = calls.Leases.Select(_ => new ClientResult(default, reason)).ToArray();
                ClientResult.ShortenRefusals(results);
                return new ClientMessage.ClientResults(calls.Token, [.. results], Topics: []);
            case ClientMessage.Follow follow: // A request to subscribe. The error is sent as the session's first update.
                return new ClientMessage.News(follow.Session, Number: 1, follow.SubscriptionId, NewsKind.Change, [], reason);
            default:
                return null;
        }
    }
}
