using Microsoft.AspNetCore.Http.Features;

namespace PresenceTracker.SignalR.Http.Routing;

/// <summary>
/// The path as the client sent it. <see cref="HttpRequest.Path"/> cannot carry every name: the server has removed <c>.</c> and <c>..</c>
/// segments, and decoded everything except <c>%2F</c>, which is then indistinguishable from <c>%252F</c>.
/// </summary>
internal static class RawPath
{
    public const string EmptyName = "The topic and the key must not be empty.";

    // Stands in the path for a name that is given in the query, for clients and proxies that normalize paths.
    public const string Placeholder = "-";

    /// <returns>Empty if the target has no path, as in <c>OPTIONS *</c>, or the server does not provide it, as in a test server.</returns>
    public static ReadOnlySpan<char> Of(HttpContext context)
    {
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.AsSpan();
        if (target.IndexOf('?') is var query and >= 0)
            target = target[..query];
        if (target.StartsWith('/'))
            return target;

        var scheme = target.IndexOf("://", StringComparison.Ordinal);
        var authority = scheme < 0 ? [] : target[(scheme + 3)..];
        return authority.IndexOf('/') is var path and >= 0 ? authority[path..] : [];
    }

    /// <returns>The segments, still percent-encoded.</returns>
    public static string[] Split(ReadOnlySpan<char> path) => path.IsEmpty ? [] : path[1..].ToString().Split('/');

    /// <returns>The percent-encoded name that a segment stands for: itself, or the query parameter if it is the placeholder.</returns>
    public static string NameOf(string segment, HttpRequest request, string parameter) =>
        segment == Placeholder && (string?)request.Query[parameter] is { } inQuery ? Uri.EscapeDataString(inQuery) : segment;

    /// <returns>Null if the text has a malformed escape, or is not UTF-8.</returns>
    public static string? Decode(string encoded)
    {
        // UnescapeDataString leaves such escapes as they are. So the text is valid if each percent sign that remains comes from a %25.
        var text = Uri.UnescapeDataString(encoded);
        return text.AsSpan().Count('%') == encoded.AsSpan().Count("%25") ? text : null;
    }

    /// <summary>Completes the decoding of a route value. The server decodes everything except <c>%2F</c>.</summary>
    public static string WithSlashes(string name) => name.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase);

    public static bool IsDotSegment(string segment) => Uri.UnescapeDataString(segment) is "." or "..";
}
