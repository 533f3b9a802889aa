using Microsoft.AspNetCore.Mvc.ApiExplorer;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Removes this library's <see cref="OverridableRoutes"/> (ours) from the API description if an application route (theirs) replaces them.
/// Swashbuckle fails on two operations with one method and path, and other generators would describe the wrong one.
/// </summary>
/// <param name="routes">Null in an application without routing.</param>
internal sealed class OverriddenRouteDescriptions(IOptions<PresenceApiOptions> options, EndpointDataSource? routes = null)
    : IApiDescriptionProvider
{
    public int Order => 0;

    public void OnProvidersExecuting(ApiDescriptionProviderContext context) { }

    public void OnProvidersExecuted(ApiDescriptionProviderContext context)
    {
        foreach (var description in context.Results.Where(IsOverridden).ToList())
            context.Results.Remove(description);
    }

    private bool IsOverridden(ApiDescription description)
    {
        if (description.ActionDescriptor.EndpointMetadata is not { } metadata || !metadata.Contains(OverridableRoutes.Metadata))
            return false;

        var ours = RoutePatternFactory.Parse(description.RelativePath!);
        var yieldsToAny = BackendOnlyRoutes.RejectsAll(metadata, options.Value); // An unusable route also yields to less specific ones.
        return (routes?.Endpoints ?? [])
            .OfType<RouteEndpoint>()
            .Any(other =>
                !OverridableRoutes.IsOverridable(other)
                && Accepts(other, description.HttpMethod)
                && Covers(other.RoutePattern, ours)
                && (yieldsToAny || OverridableRoutes.IsAsSpecific(other.RoutePattern, ours))
            );
    }

    private static bool Accepts(Endpoint endpoint, string? method) =>
        endpoint.Metadata.GetMetadata<ISuppressMatchingMetadata>()?.SuppressMatching != true
        && (
            endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods is not [_, ..] methods
            || methods.Contains(method, StringComparer.OrdinalIgnoreCase)
        );

    /// <summary>Whether a route matches every path of ours. Constraints are ignored, because an OpenAPI path has none.</summary>
    private static bool Covers(RoutePattern theirs, RoutePattern ours)
    {
        foreach (var (index, segment) in theirs.PathSegments.Index())
        {
            var own = ours.PathSegments.ElementAtOrDefault(index)?.Parts[0];
            var parameter = segment.Parts is [RoutePatternParameterPart only] ? only : null;
            if (parameter?.IsCatchAll == true)
                return true;

            // A conventional MVC route has one endpoint for each action, whose parameters require that action's names.
            var literal = segment.Parts is [RoutePatternLiteralPart text]
                ? text.Content
                : theirs.RequiredValues.GetValueOrDefault(parameter?.Name ?? "") as string;
            var mayBeOmitted =
                parameter is { IsOptional: true } || (parameter?.Default is { } value && (literal is null || Same(literal, $"{value}")));
            var matchesOwn = literal is null ? parameter is not null : Same(literal, (own as RoutePatternLiteralPart)?.Content);
            if (own is null ? !mayBeOmitted : !matchesOwn)
                return false;
        }

        return theirs.PathSegments.Count >= ours.PathSegments.Count;

        static bool Same(string first, string? second) => first.Equals(second, StringComparison.OrdinalIgnoreCase);
    }
}
