using System.Net;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.Primitives;

namespace PresenceTracker.SignalR.Hubs.Tokens;

/// <summary>A copy of a connection's first request, without credentials. Schemes and policies read it to check a renewed token.</summary>
internal sealed class ConnectRequest(HttpContext connect)
{
    // These would authenticate the request whatever its new token is.
    private static readonly HashSet<string> CredentialNames = new(
        ["Authorization", "Cookie", "access_token", "token", "apikey"],
        StringComparer.OrdinalIgnoreCase
    );

    private readonly KeyValuePair<string, StringValues>[] _headers = [.. WithoutCredentials(connect.Request.Headers)];
    private readonly KeyValuePair<string, object?>[] _routeValues = [.. connect.Request.RouteValues];
    private readonly string? _query = connect.Request.QueryString.Value;
    private readonly IPAddress? _remoteAddress = connect.Connection.RemoteIpAddress;

    public void CopyTo(HttpContext renewal)
    {
        foreach (var (name, values) in _headers)
            renewal.Request.Headers[name] = values;
        renewal.Request.RouteValues = new RouteValueDictionary(_routeValues);
        renewal.Request.QueryString = QueryString.Create(WithoutCredentials(QueryHelpers.ParseQuery(_query)));
        renewal.Connection.RemoteIpAddress = _remoteAddress;
    }

    private static IEnumerable<KeyValuePair<string, StringValues>> WithoutCredentials(
        IEnumerable<KeyValuePair<string, StringValues>> all
    ) => all.Where(entry => !CredentialNames.Contains(entry.Key) && !entry.Value.Any(HasJwt));

    // A scheme can read its token from any header or parameter. Every JWT starts with the Base64 form of {".
    private static bool HasJwt(string? value) => value?.Contains("eyJ", StringComparison.Ordinal) == true && value.AsSpan().Count('.') >= 2;
}
