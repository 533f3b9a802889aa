using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.AspNetCore.Routing.Template;

namespace PresenceTracker.SignalR.Http;

/// <summary>Tells the API's paths from the application's before routing has run. It ignores methods and constraints. Immutable.</summary>
internal sealed class MappedRoutes
{
    private readonly TemplateMatcher[] _apiPrefixes;
    private readonly TemplateMatcher[] _applicationRoutes;

    public MappedRoutes(IReadOnlyList<Endpoint> endpoints)
    {
        Endpoints = endpoints;
        var routes = endpoints.OfType<RouteEndpoint>().ToLookup(PathNamesPolicy.IsApiEndpoint);
        _apiPrefixes = [.. routes[true].Select(route => MatcherOf(PrefixOf(route.RoutePattern)))];
        _applicationRoutes = [.. routes[false].Where(IsSpecific).Select(route => MatcherOf(route.RoutePattern))];
    }

    public IReadOnlyList<Endpoint> Endpoints { get; }

    /// <param name="prefix">The decoded segments before <c>api</c>.</param>
    public bool HasApiAt(string[] prefix) => Matches(_apiPrefixes, prefix);

    public bool HasApplicationRoute(string[] path) => Matches(_applicationRoutes, path);

    /// <summary>False for a path without any route, because the application may still rewrite it to one of the API.</summary>
    /// <param name="prefixLength">The number of segments before <c>api</c>, of which any leading ones can be a path base.</param>
    public bool BelongsToApplication(string[] path, int prefixLength)
    {
        for (var start = 0; start <= prefixLength && !HasApiAt(path[start..prefixLength]); start++)
        {
            if (HasApplicationRoute(path[start..]))
                return true;
        }

        return _apiPrefixes is [];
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
