using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.AspNetCore.Routing.Template;

namespace PresenceTracker.SignalR.Http;

/// <summary>Tells the API's paths from the application's before routing has run. It ignores methods and constraints. Immutable.</summary>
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

    /// <summary>False for a path without any route, because the application may still rewrite it to one of the API.</summary>
    /// <param name="prefixLength">The number of segments before <c>api</c>, of which any leading ones can be a path base.</param>
    public bool BelongsToApplication(string[] path, int prefixLength)
    {
        var starts = Enumerable.Range(0, Math.Min(prefixLength, PathBaseSegmentsMax) + 1).ToList();
        var beforeApi = starts.TakeWhile(start => !HasApiAt(path[start..prefixLength])).ToList();

        // A route such as /chat/{**rest} also matches the API below the path base /chat.
        var routes = beforeApi.Count < starts.Count ? _routesWithoutCatchAll : _applicationRoutes;
        return _apiPrefixes is [] || beforeApi.Exists(start => Matches(routes, path[start..]));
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
