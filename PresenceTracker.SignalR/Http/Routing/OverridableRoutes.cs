using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Matching;
using Microsoft.AspNetCore.Routing.Patterns;

namespace PresenceTracker.SignalR.Http;

/// <summary>
/// Lets an application's own route take precedence over an API route that was added after the first release. Otherwise, upgrading this
/// package could make requests fail with an ambiguous match.
/// </summary>
internal sealed class OverridableRoutes : MatcherPolicy, IEndpointSelectorPolicy
{
    /// <summary>The endpoint metadata that marks a route as overridable.</summary>
    public static object Metadata { get; } = new OverridableRoutes();

    public override int Order => 0;

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) =>
        ContainsDynamicEndpoints(endpoints) || endpoints.Any(IsOverridable);

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var ours = 0; ours < candidates.Count; ours++)
        {
            if (!candidates.IsValidCandidate(ours) || !IsOverridable(candidates[ours].Endpoint))
                continue;

            // A request that we would only reject also goes to a less specific route, as it did before ours existed.
            var own = candidates[ours].Endpoint;
            var yieldsToAny = BackendOnlyRoutes.Rejects(own, httpContext);
            var valid = Enumerable.Range(0, candidates.Count).Where(candidates.IsValidCandidate);
            var others = valid.Select(other => candidates[other].Endpoint);
            if (others.Any(other => !IsOverridable(other) && (yieldsToAny || IsAsSpecific(other, own))))
                candidates.SetValidity(ours, false);
        }

        return Task.CompletedTask;
    }

    /// <summary>
    /// Whether an application's route is at least as specific as ours, over the segments that ours has. The candidate score cannot be used,
    /// because it also depends on HTTP method and content type constraints.
    /// </summary>
    public static bool IsAsSpecific(RoutePattern theirs, RoutePattern own)
    {
        // InboundPrecedence has one digit per segment, the first before the decimal point: from 1 for a literal to 5 for a catch-all.
        var scale = (decimal)Math.Pow(10, own.PathSegments.Count - 1);
        return Math.Truncate(theirs.InboundPrecedence * scale) <= own.InboundPrecedence * scale;
    }

    public static bool IsOverridable(Endpoint endpoint) => endpoint.Metadata.GetMetadata<OverridableRoutes>() is not null;

    private static bool IsAsSpecific(Endpoint other, Endpoint ours) =>
        other is RouteEndpoint theirs && ours is RouteEndpoint own && IsAsSpecific(theirs.RoutePattern, own.RoutePattern);
}
