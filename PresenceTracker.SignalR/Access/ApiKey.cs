using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.SignalR.Access;

/// <summary>Checks a request for the API key or, during a rotation, the previous one.</summary>
internal static class ApiKey
{
    private const string Scheme = "Bearer ";

    // phoenix.js sends its token in base64 as a subprotocol, because a browser's WebSocket cannot send headers.
    private const string SubprotocolPrefix = "base64url.bearer.phx.";

    // Used by SignalR's browser client and by supabase-js.
    private static readonly string[] QueryParameters = ["access_token", "apikey"];

    /// <returns>What follows <c>Bearer</c> in the Authorization header; null for another scheme or no header.</returns>
    public static string? BearerOf(HttpRequest request) =>
        request.Headers.Authorization.ToString() is var header && header.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
            ? header[Scheme.Length..]
            : null;

    /// <returns>The token of phoenix.js, still in base64; null if there is none.</returns>
    public static string? SubprotocolTokenOf(HttpRequest request) =>
        request
            .HttpContext.WebSockets.WebSocketRequestedProtocols.FirstOrDefault(protocol =>
                protocol.StartsWith(SubprotocolPrefix, StringComparison.Ordinal)
            )
            ?[SubprotocolPrefix.Length..];

    /// <returns>False if no key is configured.</returns>
    public static bool IsInHeader(HttpRequest request, PresenceApiOptions options) =>
        BearerOf(request) is { } sent && Matches(sent, options);

    public static bool IsQueryParameter(string name) => QueryParameters.Contains(name, StringComparer.OrdinalIgnoreCase);

    public static bool Matches(string credential, PresenceApiOptions options) => KeysOf(options).Any(key => AreEqual(credential, key));

    /// <summary>Also looks where browser clients put a token: the query, supabase-js's header, and phoenix.js's <c>authToken</c>.</summary>
    /// <returns>False if no key is configured.</returns>
    public static bool IsInRequest(HttpRequest request, PresenceApiOptions options) =>
        IsInHeader(request, options)
        || KeysOf(options)
            .Any(key => IsInQuery(request, key) || AreEqual(request.Headers["apikey"].ToString(), key) || IsPhoenixToken(request, key));

    // Read in this order: a rotation sets the previous key first, so the old key is always seen in one of the two.
    private static string[] KeysOf(PresenceApiOptions options) =>
        options.ApiKey is not { } key ? []
        : options.PreviousApiKey is { Length: > 0 } previous ? [key, previous]
        : [key];

    private static bool IsInQuery(HttpRequest request, string key) =>
        QueryParameters.Any(parameter => AreEqual(request.Query[parameter].ToString(), key));

    private static bool IsPhoenixToken(HttpRequest request, string key)
    {
        if (AreEqual(request.Headers["X-Phoenix-AuthToken"].ToString(), key))
            return true;

        var expected = Convert.ToBase64String(Encoding.UTF8.GetBytes(key)).TrimEnd('=');
        return SubprotocolTokenOf(request) is { } sent && AreEqual(sent.Replace('-', '+').Replace('_', '/'), expected);
    }

    // The time depends only on the length of the given text: if the key has another length, the text is compared with itself.
    private static bool AreEqual(string given, string key)
    {
        var hasSameLength = given.Length == key.Length;
        var other = hasSameLength ? key : given;
        return CryptographicOperations.FixedTimeEquals(MemoryMarshal.AsBytes(given.AsSpan()), MemoryMarshal.AsBytes(other.AsSpan()))
            && hasSameLength;
    }
}
