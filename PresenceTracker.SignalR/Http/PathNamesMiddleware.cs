using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Puts the topics and keys that are missing from <see cref="HttpRequest.Path"/> into it: <c>.</c> and <c>..</c>, which the server has
/// removed, and names that are given in the query. The application's middleware and the router then see the real names. Like the router,
/// it is case-insensitive.
/// </summary>
internal sealed class PathNamesMiddleware(RequestDelegate next)
{
    // Other paths below a topic belong to the application.
    private static readonly string[][] Routes =
    [
        ["api", "topics", "{topic}", "presences", "{key}"],
        ["api", "topics", "{topic}", "presences"],
        ["api", "topics", "{topic}", "count"],
        ["api", "topics", "{topic}", "events"],
        ["api", "topics", "{topic}", "messages"],
        ["api", "keys", "{key}"],
    ];

    public Task InvokeAsync(HttpContext context)
    {
        var request = context.Request;
        var routed = request.Path.Value.AsSpan();
        var raw = RawPath.Of(context);
        if (raw.IsEmpty || !(MayBeApiPath(raw) || MayBeApiPath(routed)))
            return next(context);

        var segments = RawPath.Split(raw);
        if (RouteAtEndOf(segments) is not { } route)
        {
            // Reject a path that matches only after normalization, because it could bypass a proxy's access rules.
            return RawPath.Split(routed) is var normalized && RouteAtEndOf(normalized)?.Length == normalized.Length
                ? RejectAsync(context, "The path must start with a literal /api, without percent-encoding or '.' and '..' segments.")
                : next(context);
        }

        var (prefix, sent) = (segments[..^route.Length], segments[^route.Length..]);
        string[] named = [.. sent.Zip(route, (segment, part) => IsName(part) ? RawPath.NameOf(segment, request, part[1..^1]) : segment)];

        // Below a prefix, an empty last segment may be the trailing slash of one of the application's own routes.
        if (named.Contains(""))
            return prefix.Length == 0 ? RejectAsync(context, RawPath.EmptyName) : next(context);

        if (!named.SequenceEqual(sent) || sent.Any(RawPath.IsDotSegment))
        {
            var decoded = prefix
                .Concat(named)
                .Select(segment => Uri.UnescapeDataString(segment).Replace("/", "%2F", StringComparison.Ordinal));
            var path = new PathString("/" + string.Join('/', decoded));

            // IIS sets the path base before any middleware runs.
            request.Path = path.StartsWithSegments(request.PathBase, out var rest) ? rest : path;
        }

        return next(context);
    }

    private static bool MayBeApiPath(ReadOnlySpan<char> path) => path.Contains("/api/", StringComparison.OrdinalIgnoreCase);

    private static bool IsName(string part) => part[0] == '{';

    private static string[]? RouteAtEndOf(string[] segments) =>
        Array.Find(Routes, route =>
            route.Length <= segments.Length
            && segments[^route.Length..]
                .Zip(route)
                .All(pair => IsName(pair.Second) || pair.Second.Equals(pair.First, StringComparison.OrdinalIgnoreCase))
            && !segments[..^route.Length].Any(RawPath.IsDotSegment)
        );

    private static Task RejectAsync(HttpContext context, string reason) =>
        Refusal.Invalid(reason).ToProblem(context.Response).ExecuteAsync(context);
}

/// <summary>Puts <see cref="PathNamesMiddleware"/> before the routing of the application, wherever that is.</summary>
internal sealed class PathNamesStartupFilter : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        app =>
        {
            app.UseMiddleware<PathNamesMiddleware>();
            next(app);
        };
}
