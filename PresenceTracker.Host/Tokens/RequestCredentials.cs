using System.Buffers.Text;
using System.Text;

namespace PresenceTracker.Host.Tokens;

/// <summary>Finds the API key or a user token wherever the supported clients send one.</summary>
internal static class RequestCredentials
{
    private const string Scheme = "Bearer ";
    private const string PhoenixSubprotocol = "base64url.bearer.phx.";

    /// <returns>In order of precedence.</returns>
    public static IEnumerable<string> Of(HttpRequest request)
    {
        var header = request.Headers.Authorization.ToString();
        string?[] places =
        [
            header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? header[Scheme.Length..].Trim() : null,
            request.Query["access_token"],
            request.Headers["X-Phoenix-AuthToken"],
            InSubprotocol(request),
            request.Query["apikey"],
        ];
        return places.OfType<string>().Where(credential => credential.Length > 0);
    }

    // Despite the prefix, phoenix.js uses the standard Base64 alphabet.
    private static string? InSubprotocol(HttpRequest request)
    {
        var protocols = request.HttpContext.WebSockets.WebSocketRequestedProtocols;
        var sent = protocols.FirstOrDefault(protocol => protocol.StartsWith(PhoenixSubprotocol, StringComparison.Ordinal));
        var encoded = sent?[PhoenixSubprotocol.Length..].Replace('+', '-').Replace('/', '_');
        return encoded is not null && Base64Url.IsValid(encoded) ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(encoded)) : null;
    }
}
