using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.Routing.Patterns;

namespace PresenceTracker.SignalR.Http.Routing;

/// <summary>
/// Routing loses information: it cannot tell <c>%2F</c> from <c>%252F</c> in a topic or key. So this replaces the API's route values with
/// the segments that the client sent (<see cref="RawPath"/>), still percent-encoded. The segment <c>-</c> stands for the query parameter of
/// the same name (<c>NameOf</c>). Segments are counted from the end, so a path base or a route group makes no difference.
/// </summary>
internal sealed class PathNamesPolicy : MatcherPolicy, IEndpointSelectorPolicy
{
    /// <summary>The metadata of the API's own endpoints.</summary>
    public static object Metadata { get; } = new PathNamesPolicy();

    public override int Order => 0;

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) =>
        ContainsDynamicEndpoints(endpoints) || endpoints.Any(IsApiEndpoint);

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var i = 0; i < candidates.Count; i++)
        {
            if (!candidates.IsValidCandidate(i) || candidates[i].Endpoint is not RouteEndpoint endpoint || !IsApiEndpoint(endpoint))
                continue;

            var values = candidates[i].Values;
            if (ReadNames(httpContext, endpoint.RoutePattern, values) is { } problem)
            {
                candidates.ReplaceEndpoint(i, Rejecting(endpoint, Refusal.Invalid(problem)), values);
            }
        }

        return Task.CompletedTask;
    }

    /// <returns>Why the request is invalid; null if the values now hold the names.</returns>
    internal static string? ReadNames(HttpContext context, RoutePattern pattern, RouteValueDictionary? values)
    {
        var (route, api) = (pattern.PathSegments, IndexOfApi(pattern));
        if (route[api + 1].Parts[0] is not RoutePatternLiteralPart { Content: "topics" or "keys" or "presences" })
            return null;
        if (PathNamesMiddleware.HasSkipped(context))
            return "The path is ambiguous. Use the API's own route, and percent-encode only the topic and the key.";
        if (RawPath.Decode(context.Request.QueryString.Value ?? "") is null)
            return "The query is not percent-encoded UTF-8.";

        var segments = RawPath.Split(RawPath.Of(context).TrimEnd('/'));
        for (var index = api; index < route.Count; index++)
        {
            if (route[index].Parts[0] is not RoutePatternParameterPart { Name: var parameter })
                continue;

            var routed = RawPath.WithSlashes($"{values![parameter]}");
            string? name = null;
            if (route.Count - index is var fromEnd && fromEnd <= segments.Length)
            {
                var sent = RawPath.NameOf(segments[^fromEnd], context.Request, parameter);
                if (RawPath.Decode(sent) is not { } decoded)
                {
                    return $"The segment \"{Excerpt.Of(sent)}\" of the path is not percent-encoded UTF-8.";
                }

                // Use the raw segment only if it matches the routed value. If the application has rewritten the path, its value wins.
                if (RawPath.WithSlashes(decoded) == routed)
                    name = sent;
            }

            name ??= RawPath.NameOf(Uri.EscapeDataString(routed), context.Request, parameter);
            if (name.Length == 0)
                return RawPath.EmptyName;

            values[parameter] = name;
        }

        return null;
    }

    /// <summary>The segments before this index are those of the application's route groups.</summary>
    internal static int IndexOfApi(RoutePattern pattern)
    {
        var index = pattern.PathSegments.Count - 1;
        while (pattern.PathSegments[index].Parts[0] is not RoutePatternLiteralPart { Content: "api" })
            index--;
        return index;
    }

    internal static bool IsApiEndpoint(Endpoint endpoint) => endpoint.Metadata.GetMetadata<PathNamesPolicy>() is not null;

    private static RouteEndpoint Rejecting(RouteEndpoint endpoint, Refusal refusal) =>
        new(
            context => refusal.ToProblem(context.Response).ExecuteAsync(context),
            endpoint.RoutePattern,
            endpoint.Order,
            endpoint.Metadata,
            endpoint.DisplayName
        );
}
