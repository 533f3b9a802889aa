using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Routing;
using PresenceTracker;
using PresenceTracker.SignalR.Cookies;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Http.Bulk;
using PresenceTracker.SignalR.Http.Endpoints;
using PresenceTracker.SignalR.Http.Input;
using PresenceTracker.SignalR.Http.Routing;
using PresenceTracker.SignalR.Http.Streams;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Maps the presence HTTP API.</summary>
// The OpenAPI document lists the routes in this order, and tags each with the name of its handler's class.
public static class PresenceApiEndpoints
{
    /// <summary>
    /// Maps the routes below <c>/api</c>: topics, presences, keys, events, bans, last-seen, connections and nodes.
    /// Requires <see cref="Microsoft.Extensions.DependencyInjection.PresenceApiServiceCollectionExtensions.AddPresenceApi"/>.
    /// </summary>
    /// <remarks>
    /// Outside Development, it needs <see cref="PresenceApiOptions.ApiKey"/> or a named policy. It also works in a route group and under a
    /// path base.
    /// </remarks>
    /// <returns>The group of endpoints, to which you can add conventions such as authorization.</returns>
    /// <exception cref="InvalidOperationException"><c>AddPresenceApi</c> or <c>AddPresenceTracker</c> has not been called.</exception>
    public static RouteGroupBuilder MapPresenceApi(this IEndpointRouteBuilder endpoints)
    {
        endpoints.Require<EventStreamSlots>("AddPresenceApi()");
        endpoints.Require<Tracker>("AddPresenceTracker()");
        PresenceEndpoints.Of(endpoints.ServiceProvider).HasUsersOutsideHubs = true;
        var group = endpoints
            .MapGroup("/api")
            .AddEndpointFilter(ApiFilters.ReportProblemsAsync)
            .AddEndpointFilter(ApiFilters.RejectExpiredToken)
            .ProducesProblem(StatusCodes.Status400BadRequest)
            .ProducesProblem(StatusCodes.Status403Forbidden)
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);

        // A group of its own, because the application can add routes to the one that is returned.
        var api = group.MapGroup("").WithMetadata(PathNamesPolicy.Metadata);
        OriginCheck.Guard(api);
        MapClientRoutes(UnknownInputFilter.AddTo(api.MapGroup("")));
        var withKey = api.MapGroup("")
            .WithMetadata(new BackendEndpoint())
            .AddEndpointFilter(ApiFilters.RequireBackendAsync)
            .AddEndpointFilter(ApiFilters.RejectWhileWaitingForPeers)
            .AddEndpointFilter(ApiFilters.CheckCallerAsync);
        MapBackendRoutes(UnknownInputFilter.AddTo(withKey).ProducesProblem(StatusCodes.Status401Unauthorized));
        return group;
    }

    /// <summary>Maps the routes that find and end presences and that manage bans. The admin page has them too.</summary>
    /// <param name="listPresences">The handler that finds presences.</param>
    /// <param name="namePrefix">A prefix for the endpoint names, which must be unique within an application.</param>
    internal static RouteGroupBuilder MapOperatorRoutes(RouteGroupBuilder parent, Delegate listPresences, string namePrefix)
    {
        var api = parent.MapGroup("").AddEndpointFilter(ApiFilters.RequireReady);
        api.MapGet("presences", listPresences)
            .WithMetadata(new FilteredRead())
            .WithName(namePrefix + "FindPresences")
            .WithSummary("Finds presences by any combination of key, owner and topic. Each result includes its owner and node.");
        api.MapDelete("presences", OperatorEndpoints.EndAsync)
            .AddEndpointFilter(UnknownInputFilter.RejectBodyAsync)
            .WithName(namePrefix + "EndPresences")
            .WithSummary("Ends the presences of a key or an owner, optionally in one topic, and optionally closes their connections.");
        api.MapGet("bans", BanEndpoints.List)
            .WithMetadata(new FilteredRead())
            .WithName(namePrefix + "ListBans")
            .WithSummary("Lists up to 1,000 active bans, optionally only those of one key.");
        api.MapPut("bans", BanEndpoints.BanAsync)
            .AddEndpointFilter(UnknownInputFilter.RejectBodyAsync)
            .WithName(namePrefix + "Ban")
            .WithSummary("Bans a key for a number of seconds, from one topic or from all, and disconnects it.");
        api.MapDelete("bans", BanEndpoints.UnbanAsync)
            .AddEndpointFilter(UnknownInputFilter.RejectBodyAsync)
            .WithName(namePrefix + "Unban")
            .WithSummary("Lifts a key's ban from the given topic. If no topic is given, lifts the ban that covers all topics.");
        return api;
    }

    /// <summary>Maps the routes that each decide for themselves whether they need the API key.</summary>
    private static void MapClientRoutes(RouteGroupBuilder api)
    {
        api.MapGet("topics/{topic}/presences", TopicEndpoints.ListAsync)
            .AddEndpointFilter(ApiFilters.RequireReady)
            .WithMetadata(new FilteredRead())
            .WithName("ListPresences")
            .WithSummary("Lists the presences of a topic, of some of its keys or of one page, in the format of Phoenix's presence_state.")
            .Produces<Dictionary<string, PresenceEntry>>();
        api.MapGet("topics/{topic}/count", TopicEndpoints.CountAsync)
            .AddEndpointFilter(ApiFilters.RequireReady)
            .WithName("CountPresences")
            .WithSummary("Counts the keys and metas of a topic.");
        api.MapGet("topics/{topic}/events", TopicEndpoints.EventsAsync)
            .WithName("WatchTopic")
            .WithMetadata(new ConnectionEndpointAttribute())
            .WithSummary(
                "Streams a topic as server-sent events: 'presence_state' with the presence list, then 'presence_diff' for each change. "
                    + "With messages=true, the topic's messages are also sent, as 'message' events."
            )
            .Produces<string>(StatusCodes.Status200OK, EventStream.ContentType);
        api.MapGet("keys/{key}", KeyEndpoints.GetAsync)
            .AddEndpointFilter(ApiFilters.RequireReady)
            .WithName("FindKey")
            .WithSummary("Lists the topics in which a key is present, and when it was last seen.")
            .ProducesProblem(StatusCodes.Status401Unauthorized);
        api.MapGet("events", EventEndpoint.GetAsync)
            .WithMetadata(new FilteredRead())
            .WithName("WatchTopics")
            .WithMetadata(new ConnectionEndpointAttribute())
            .WithSummary(
                "Streams the presences of all topics that start with 'prefix' as server-sent events. Sends a 'present' event for each "
                    + "current presence, then one 'synced' event, then 'joined', 'updated' and 'left' events as presences change."
            )
            .Produces<string>(StatusCodes.Status200OK, EventStream.ContentType)
            .ProducesProblem(StatusCodes.Status401Unauthorized);
        api.MapPost("topics/{topic}/messages", MessageEndpoints.PublishAsync)
            .AddEndpointFilter(ApiFilters.RejectWhileWaitingForPeers)
            .WithName("PublishMessage")
            .WithSummary("Sends a message to the topic's listeners on every node. The body is any JSON value.")
            .Accepts<object>("application/json", RequestBody.AnyContentType)
            .ProducesProblem(StatusCodes.Status413PayloadTooLarge)
            .ProducesProblem(StatusCodes.Status429TooManyRequests);
        api.MapGet("nodes", NodeEndpoints.GetAsync)
            .AddEndpointFilter(ApiFilters.RequireBackendAsync)
            .AddEndpointFilter(ApiFilters.CheckCallerAsync)
            .ProducesProblem(StatusCodes.Status401Unauthorized)
            .WithName("ListNodes")
            .WithSummary("Lists the nodes that this node knows, starting with itself.");
    }

    /// <summary>Maps the routes that only backends can call.</summary>
    private static void MapBackendRoutes(RouteGroupBuilder api)
    {
        api.MapGet("topics", TopicListEndpoint.GetAsync)
            .AddEndpointFilter(ApiFilters.RequireReady)
            .WithMetadata(new FilteredRead())
            .WithName("ListTopics")
            .WithSummary("Lists the topics that have presences, with their counts, in ordinal order.");
        api.MapPut("topics/{topic}/presences/{key}", LeaseEndpoints.TrackAsync)
            .WithName("TrackPresence")
            .WithSummary("Tracks a key in a topic for the duration of a lease, or renews the lease. The body is the meta, a JSON object.")
            .Produces<TrackedRef>()
            .Accepts<JsonObject>(isOptional: true, "application/json", RequestBody.AnyContentType)
            .ProducesProblem(StatusCodes.Status413PayloadTooLarge);

        // A lease can be ended with the URL that tracked it.
        api.MapDelete("topics/{topic}/presences/{key}", LeaseEndpoints.UntrackAsync)
            .WithMetadata(new ToleratedParameters("lease", "invisible"))
            .WithName("UntrackPresence")
            .WithSummary("Removes a key's presence from a topic. Only the presence that was tracked with the same 'owner' is removed.")
            .ProducesProblem(StatusCodes.Status404NotFound)
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);
        api.MapPost("presences", BulkEndpoint.TrackAsync)
            .WithName("TrackPresences")
            .WithSummary(
                "Tracks or renews many presences. The body has objects with topic, key and meta, one per line or in an array. "
                    + "Invalid objects are skipped and reported."
            )
            .Accepts<PresenceLine>("application/x-ndjson", RequestBody.AnyContentType)
            .ProducesProblem(StatusCodes.Status413PayloadTooLarge);
        MapOperatorRoutes(api, OperatorEndpoints.ListAsync, namePrefix: "");

        var backendOnly = BackendOnlyRoutes.AddTo(api).AddEndpointFilter(ApiFilters.RequireReady);
        backendOnly
            .MapGet("connections", ConnectionEndpoints.InspectAsync)
            .WithName("InspectPresenceUser")
            .WithSummary("Lists the connections, bans and last rejections of a user ID or key, from all nodes.");
        backendOnly
            .MapDelete("last-seen", KeyEndpoints.ForgetAsync)
            .WithName("ForgetPresenceLastSeen")
            .WithSummary("Forgets when a key was last seen, on all nodes and in the store.");
    }
}
