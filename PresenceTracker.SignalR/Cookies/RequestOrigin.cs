using System.Net;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>Tells whether a request comes from a page of the server's own origin (RFC 6454).</summary>
/// <remarks>
/// No header needs a trusted proxy. A page cannot set <c>Origin</c>, <c>Host</c> or <c>Sec-Fetch-Site</c>, and can send the forwarding
/// headers to another origin only if CORS allows that.
/// </remarks>
internal static class RequestOrigin
{
    // Longer than a scheme, a DNS name and a port.
    private const int LengthMax = 300;

    /// <returns>Null if the request comes from the server's own origin, or has none, as when it does not come from a page.</returns>
    public static string? ForeignOf(HttpRequest request)
    {
        var origin = request.Headers.Origin.ToString();
        if (origin.Length == 0 || IsConfirmed(request))
            return null;

        return IsDenied(request) || !MatchesHost(origin, request) ? origin : null;
    }

    /// <summary>Whether the browser reports that the page is of another origin. That outweighs any comparison of ours.</summary>
    public static bool IsDenied(HttpRequest request) => request.Headers["Sec-Fetch-Site"] is ["cross-site" or "same-site"];

    /// <summary>Whether nothing in a browser can have the origin: a site, a sandbox (<c>null</c>), a local file or an extension.</summary>
    public static bool IsOfNativeApp(string origin)
    {
        if (origin.ToUpperInvariant().Split("://") is not [var scheme, _])
            return false;

        var isPage = scheme is "HTTP" or "HTTPS" or "FILE";
        var isExtension = scheme.EndsWith("-EXTENSION", StringComparison.Ordinal);
        return !isPage && !isExtension;
    }

    /// <summary>Whether a proxy explains the difference: it terminates TLS without saying so, or has moved the host to a header.</summary>
    public static bool IsForwarded(string origin, HttpRequest request)
    {
        if (IsDenied(request))
            return false;

        var forwarded = request.Headers["Forwarded"].ToString().Split(',')[0].Split(';');
        var parameter = NameValueHeaderValue.TryParseList(forwarded, out var parameters)
            ? NameValueHeaderValue.Find(parameters, "host")
            : null;
        string?[] hosts =
        [
            request.Host.Value,
            request.Headers.GetCommaSeparatedValues("X-Forwarded-Host").FirstOrDefault(),
            parameter?.GetUnescapedValue().Value,
        ];
        return hosts.Any(host => IsOriginOf(origin, "https", host) || IsOriginOf(origin, PublicSchemeOf(request), host));
    }

    /// <returns>The server's public origin, if the browser confirms it and the <c>Host</c> header does not show it.</returns>
    public static string? HiddenByProxy(HttpRequest request)
    {
        if (!IsConfirmed(request))
            return null;

        // A same-origin GET has no Origin. The referrer of an image or a font can be a style sheet of another origin.
        var headers = request.Headers;
        var page = headers.Origin.Count == 0 && headers["Sec-Fetch-Dest"] is ["document" or "empty"] ? headers.Referer : headers.Origin;
        return
            Uri.TryCreate(page, UriKind.Absolute, out var url)
            && url.Scheme is "http" or "https"
            && url.GetLeftPart(UriPartial.Authority) is { Length: <= LengthMax } origin
            && !MatchesHost(origin, request)
            ? origin
            : null;
    }

    // Browsers send the header only over HTTPS or to localhost, and not all of them send it with a WebSocket.
    private static bool IsConfirmed(HttpRequest request) => request.Headers["Sec-Fetch-Site"] == "same-origin";

    private static bool MatchesHost(string origin, HttpRequest request) =>
        IsOriginOf(origin, PublicSchemeOf(request), request.Host.Value)
        || (IsPlainLoopback(request) && IsOriginOf(origin, "http", request.Host.Value));

    // A tunnel that terminates TLS, such as that of GitHub Codespaces, rewrites the host and the origin to the local address.
    // The scheme does not show whether the connection has TLS, because the forwarded headers middleware replaces it.
    private static bool IsPlainLoopback(HttpRequest request) =>
        request.HttpContext.Features.Get<ITlsConnectionFeature>() is null
        && (
            request.Host.Host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
            || (IPAddress.TryParse(request.Host.Host, out var address) && IPAddress.IsLoopback(address))
        );

    private static bool IsOriginOf(string origin, string scheme, string? host) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var site)
        && Uri.TryCreate($"{scheme}://{host}", UriKind.Absolute, out var own)
        && site.GetLeftPart(UriPartial.Authority).Equals(own.GetLeftPart(UriPartial.Authority), StringComparison.OrdinalIgnoreCase);

    // The header's first value is the browser's. Traefik sends wss for a WebSocket, which the forwarded headers middleware moves into the
    // scheme.
    private static string PublicSchemeOf(HttpRequest request) =>
        IsSecure(request.Scheme) || IsSecure(request.Headers.GetCommaSeparatedValues("X-Forwarded-Proto").FirstOrDefault())
            ? "https"
            : "http";

    private static bool IsSecure(string? scheme) => scheme?.ToUpperInvariant() is "HTTPS" or "WSS";
}
