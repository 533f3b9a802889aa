using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.AspNetCore.Routing.Template;

namespace PresenceTracker.SignalR.Http.Routing;

/// <summary>Tells the API's paths from the application's before routing has run. It ignores methods and constraints. Immutable.</summary>
/// <remarks>
/// At that point, <c>UsePathBase</c> has not run either. In <c>/a/b/api/keys/ann</c>, the path base can be empty, <c>/a</c> or
/// <c>/a/b</c>, and the rest of the prefix is then the route group of <c>MapPresenceApi</c>.
/// </remarks>
internal sealed class MappedRoutes
{
    // Each possible length of a path base costs a pass over the whole path.
    private const int PathBaseSegmentsMax = 8;

    private readonly TemplateMatcher[] _apiPrefixes;
    private readonly TemplateMatcher[] _applicationRoutes;
    private readonly TemplateMatcher[] _routesWithoutCatchAll;

    public MappedRoutes(IReadOnlyList<Endpoint> endpoints)
    {
        Endpoints = endpoints;
        var routes = endpoints.OfType<RouteEndpoint>().ToLookup(PathNamesPolicy.IsApiEndpoint);
        _apiPrefixes = [.. routes[true].Select(route => MatcherOf(PrefixOf(route.RoutePattern)))];
        _applicationRoutes = [.. routes[false].Where(IsSpecific).Select(route => MatcherOf(route.RoutePattern))];
        _routesWithoutCatchAll = [.. _applicationRoutes.Where(route => !route.Template.Parameters.Any(parameter => parameter.IsCatchAll))];
    }

    public IReadOnlyList<Endpoint> Endpoints { get; }

    /// <param name="prefix">The decoded segments before <c>api</c>.</param>
    public bool HasApiAt(string[] prefix) => Matches(_apiPrefixes, prefix);

    public bool HasApplicationRoute(string[] path) => Matches(_applicationRoutes, path);

    /// <summary>
    /// Whether a route of the application matches under a shorter path base than the API does. False for a path without any route, because
    /// the application may still rewrite it to one of the API.
    /// </summary>
    /// <param name="prefixLength">The number of segments before <c>api</c>.</param>
    public bool BelongsToApplication(string[] path, int prefixLength)
    {
        var isApiMapped = _apiPrefixes.Length > 0;
        if (!isApiMapped)
            return true;

        var baseLengths = Enumerable.Range(0, Math.Min(prefixLength, PathBaseSegmentsMax) + 1).ToList();
        var shorterThanApiBase = baseLengths.TakeWhile(length => !HasApiAt(path[length..prefixLength])).ToList();
        var matchesApi = shorterThanApiBase.Count < baseLengths.Count;

        // A route such as /chat/{**rest} also matches the API below the path base /chat, so it proves nothing there.
        var routes = matchesApi ? _routesWithoutCatchAll : _applicationRoutes;
        return shorterThanApiBase.Exists(length => Matches(routes, path[length..]));
    }

    private static RoutePattern PrefixOf(RoutePattern api) =>
        RoutePatternFactory.Pattern(api.PathSegments.Take(PathNamesPolicy.IndexOfApi(api)));

    // A fallback, or a route of only parameters, would also match the API below a path base.
    private static bool IsSpecific(RouteEndpoint route) =>
        route.Order != int.MaxValue && route.RoutePattern.PathSegments.Any(segment => segment.Parts[0].IsLiteral);

    private static TemplateMatcher MatcherOf(RoutePattern pattern) => new(new RouteTemplate(pattern), new(pattern.Defaults));

    private static bool Matches(TemplateMatcher[] routes, string[] segments)
    {
        var (path, values) = (new PathString("/" + string.Join('/', segments)), new RouteValueDictionary());
        return Array.Exists(routes, route => route.TryMatch(path, values));
    }
}
