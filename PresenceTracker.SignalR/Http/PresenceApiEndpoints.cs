using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using PresenceTracker;
using PresenceTracker.SignalR.Http;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Maps the presence HTTP API.</summary>
public static class PresenceApiEndpoints
{
    /// <summary>
    /// Maps the routes below <c>/api</c>: topics, presences, keys, events, bans, last-seen, connections and nodes.
    /// Requires <see cref="Microsoft.Extensions.DependencyInjection.PresenceApiServiceCollectionExtensions.AddPresenceApi"/>.
    /// </summary>
    /// <remarks>It also works in a route group and under a path base.</remarks>
    /// <returns>The group of endpoints, to which you can add conventions such as authorization.</returns>
    /// <exception cref="InvalidOperationException"><c>AddPresenceApi</c> or <c>AddPresenceTracker</c> has not been called.</exception>
    public static RouteGroupBuilder MapPresenceApi(this IEndpointRouteBuilder endpoints)
    {
        endpoints.Require<HttpAccess>("AddPresenceApi()");
        endpoints.Require<Tracker>("AddPresenceTracker()");
        AuthorizerNotice.EndpointMapped(endpoints.ServiceProvider);
        UserIdNotice.EndpointMapped(endpoints.ServiceProvider);
        var group = endpoints
            .MapGroup("/api")
            .AddEndpointFilter<ProblemsFilter>()
            .AddEndpointFilter(HttpAccess.RejectExpiredToken)
            .ProducesProblem(StatusCodes.Status400BadRequest)
            .ProducesProblem(StatusCodes.Status403Forbidden)
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);

        // A group of its own, because the application can add routes to the one that is returned.
        var api = group.MapGroup("").WithMetadata(PathNamesPolicy.Metadata);
        api.MapTopics();
        api.MapKeys();
        api.MapEvents();
        api.MapGroup("").AddEndpointFilter(CheckCallerAsync).MapNodes();
        api.MapMessages();

        var withKey = api.MapGroup("")
            .AddEndpointFilter<ApiKeyFilter>()
            .AddEndpointFilter(CheckCallerAsync)
            .ProducesProblem(StatusCodes.Status401Unauthorized);
        withKey.MapTopicList();
        withKey.MapLeases();
        withKey.MapBulk();
        withKey.MapOperators();
        withKey.MapBans();

        var backendOnly = BackendOnlyRoutes.AddTo(withKey);
        backendOnly.MapUserConnections();
        backendOnly.MapForgetLastSeen();
        return group;
    }

    // For routes that the authorizer does not decide.
    private static async ValueTask<object?> CheckCallerAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        var http = context.HttpContext;
        await http.RequestServices.GetRequiredService<HttpAccess>().CheckCallerAsync(http).ConfigureAwait(false);
        return await next(context).ConfigureAwait(false);
    }
}
