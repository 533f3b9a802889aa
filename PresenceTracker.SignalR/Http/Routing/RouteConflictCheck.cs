using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;

namespace PresenceTracker.SignalR.Http.Routing;

/// <summary>
/// Stops the start if the application maps a route of the API too. The router would only report that at a request, or choose ours.
/// </summary>
internal sealed class RouteConflictCheck(EndpointDataSource? endpoints = null) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) =>
        app =>
        {
            next(app);
            var routes = (endpoints?.Endpoints ?? []).OfType<RouteEndpoint>().ToLookup(PathNamesPolicy.IsApiEndpoint);
            if (routes[false].FirstOrDefault(own => routes[true].Any(api => Conflicts(own, api))) is { } conflict)
            {
                throw new InvalidOperationException(
                    $"The route '{conflict.RoutePattern.RawText}' of the application conflicts with a route of the presence HTTP API. "
                        + "Map the API under a prefix, as in app.MapGroup(\"/presence\").MapPresenceApi()."
                );
            }
        };

    private static bool Conflicts(RouteEndpoint own, RouteEndpoint api)
    {
        var (ownPath, apiPath) = (own.RoutePattern.PathSegments, api.RoutePattern.PathSegments);
        return own.Order == api.Order
            && own.Metadata.GetMetadata<ISuppressMatchingMetadata>() is not { SuppressMatching: true }
            && HostsOf(own).SequenceEqual(HostsOf(api))
            && (MethodsOf(own) is [] || MethodsOf(own).Intersect(MethodsOf(api), StringComparer.OrdinalIgnoreCase).Any())
            && ownPath.Take(apiPath.Count).Select(ShapeOf).SequenceEqual(apiPath.Select(ShapeOf), StringComparer.OrdinalIgnoreCase)
            && ownPath.Skip(apiPath.Count).All(segment => segment.Parts is [RoutePatternParameterPart { IsOptional: true }]);
    }

    private static IReadOnlyList<string> MethodsOf(Endpoint route) => route.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? [];

    private static IReadOnlyList<string> HostsOf(Endpoint route) => route.Metadata.GetMetadata<IHostMetadata>()?.Hosts ?? [];

    // Null for a segment with another precedence than any of ours, such as a parameter with a constraint.
    private static string? ShapeOf(RoutePatternPathSegment segment) =>
        segment.Parts switch
        {
            [RoutePatternLiteralPart literal] => literal.Content,
            [RoutePatternParameterPart { IsCatchAll: false, ParameterPolicies: [] }] => "{}",
            _ => null,
        };
}
