using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using PresenceTracker.SignalR.Http.Input;

namespace PresenceTracker.SignalR.Http.Routing;

/// <summary>
/// Puts the topics and keys that are missing from <see cref="HttpRequest.Path"/> into it: <c>.</c> and <c>..</c>, which the server has
/// removed, and names that are given in the query. The application's middleware and the router then see the real names. Like the router,
/// it is case-insensitive. It also removes <see cref="RepeatedParameters"/>. It leaves the application's own routes alone.
/// </summary>
internal sealed class PathNamesMiddleware(RequestDelegate next, EndpointDataSource? endpoints = null)
{
    private static readonly Skipped Marker = new();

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

    private static readonly string[] WritesWithoutNames = ["api/presences", "api/bans", "api/last-seen"];

    private MappedRoutes Mapped
    {
        get
        {
            var current = endpoints?.Endpoints ?? [];
            return field is { } cached && ReferenceEquals(cached.Endpoints, current) ? cached : field = new(current);
        }
    }

    /// <summary>If true, the application's middleware has not seen the real names, so the API must not serve the request.</summary>
    public static bool HasSkipped(HttpContext context) => context.Features.Get<Skipped>() is not null;

    public Task InvokeAsync(HttpContext context)
    {
        var request = context.Request;
        var routed = request.Path.Value.AsSpan();
        if (!HttpMethods.IsGet(request.Method) && MayBeApiPath(routed))
            RemoveEqualRepetitions(request);

        var raw = RawPath.Of(context);
        if (raw.IsEmpty || !(MayBeApiPath(raw) || MayBeApiPath(routed)))
            return next(context);

        var segments = RawPath.Split(raw);
        if (HasEmptyName(segments) && Mapped.HasApiAt([]) && !Mapped.HasApplicationRoute(RawPath.Split(routed)))
            return RejectAsync(context, RawPath.EmptyName);

        // The router ignores a trailing slash.
        if (segments is [.., ""])
            segments = segments[..^1];
        if (RouteAtEndOf(segments) is not { } route)
        {
            var normalized = RawPath.Split(routed.TrimEnd('/'));
            if (normalized.Contains(RawPath.Placeholder) && RouteAtEndOf(normalized) is not null)
                context.Features.Set(Marker);

            // Reject a path that matches only after normalization, because it could bypass a proxy's access rules.
            return IsRoute(normalized) && !TrySkip(context, prefixLength: 0)
                ? RejectAsync(context, "The path must start with a literal /api, without percent-encoding or '.' and '..' segments.")
                : next(context);
        }

        var hasDotSegment = HasDotSegment(segments);
        if (!hasDotSegment && !segments.Contains(RawPath.Placeholder))
            return next(context);

        return RestoreNamesAsync(context, segments, route, hasDotSegment);
    }

    private Task RestoreNamesAsync(HttpContext context, string[] segments, string[] route, bool hasDotSegment)
    {
        var (request, prefix, sent) = (context.Request, segments[..^route.Length], segments[^route.Length..]);
        string[] named = [.. sent.Zip(route, (segment, part) => IsName(part) ? RawPath.NameOf(segment, request, part[1..^1]) : segment)];
        if (named.Contains(""))
            return next(context); // PathNamesPolicy rejects it, if the route is ours.

        if ((!named.SequenceEqual(sent) || hasDotSegment) && !TrySkip(context, prefix.Length))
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

    private void RemoveEqualRepetitions(HttpRequest request)
    {
        if (!request.Query.Any(parameter => parameter.Value.Count > 1))
            return;

        var path = RawPath.Split(request.PathBase.Add(request.Path).Value.AsSpan().TrimEnd('/'));
        var isWithoutNames =
            path is [.., var api, var last] && WritesWithoutNames.Contains($"{api}/{last}", StringComparer.OrdinalIgnoreCase);
        if (
            (RouteAtEndOf(path)?.Length ?? (isWithoutNames ? 2 : null)) is { } length
            && !Mapped.BelongsToApplication(path, path.Length - length)
            && !Mapped.HasApplicationRoute(path)
        )
        {
            request.QueryString = RepeatedParameters.WithoutEqualRepetitions(request.QueryString);
        }
    }

    private bool TrySkip(HttpContext context, int prefixLength)
    {
        var path = RawPath.Split(context.Request.PathBase.Add(context.Request.Path).Value);
        if (!Mapped.BelongsToApplication(path, Math.Min(prefixLength, path.Length)))
            return false;

        context.Features.Set(Marker);
        return true;
    }

    private static bool MayBeApiPath(ReadOnlySpan<char> path) => path.Contains("/api/", StringComparison.OrdinalIgnoreCase);

    private static bool IsRoute(string[] segments) => RouteAtEndOf(segments)?.Length == segments.Length;

    private static bool HasEmptyName(string[] segments) => segments.Contains("") && IsRoute(segments);

    private static bool IsName(string part) => part[0] == '{';

    private static string[]? RouteAtEndOf(ReadOnlySpan<string> segments)
    {
        foreach (var route in Routes)
        {
            if (route.Length <= segments.Length && Matches(segments[^route.Length..], route) && !HasDotSegment(segments[..^route.Length]))
                return route;
        }

        return null;
    }

    private static bool Matches(ReadOnlySpan<string> segments, string[] route)
    {
        for (var i = 0; i < route.Length; i++)
        {
            if (!IsName(route[i]) && !route[i].Equals(segments[i], StringComparison.OrdinalIgnoreCase))
                return false;
        }

        return true;
    }

    private static bool HasDotSegment(ReadOnlySpan<string> segments)
    {
        foreach (var segment in segments)
        {
            if (RawPath.IsDotSegment(segment))
                return true;
        }

        return false;
    }

    private static Task RejectAsync(HttpContext context, string reason) =>
        Refusal.Invalid(reason).ToProblem(context.Response).ExecuteAsync(context);

    private sealed class Skipped;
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
