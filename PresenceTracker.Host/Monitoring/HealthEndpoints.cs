using System.Text.Json.Serialization;
using PresenceTracker.Host.Http;
using PresenceTracker.Host.Settings;
using PresenceTracker.Host.Tokens;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.Host.Monitoring;

/// <summary>The liveness and readiness probes.</summary>
internal static class HealthEndpoints
{
    public static void MapHealth(this IEndpointRouteBuilder endpoints)
    {
        var health = endpoints.MapGroup("/health").WithMetadata(EndpointAccess.Anyone);
        var keys = endpoints.ServiceProvider.GetService<PublicKeys>();
        var hasStore = endpoints.ServiceProvider.GetRequiredService<HostSettings>().Node.Store is not null;
        var live = () => TypedResults.Ok(new Liveness("live"));
        var ready = (HttpContext context) => Check(new ApiRequest(context));
        health.MapGet("live", live).WithName("Live").WithSummary("Returns 200 while the process is running.");
        health
            .MapGet("ready", ready)
            .WithName("Ready")
            .WithSummary("Returns 200 once the node has synchronized with the cluster and loaded any token signing keys.")
            .Produces<Readiness>()
            .ProducesProblem(StatusCodes.Status503ServiceUnavailable);

        // Some load balancers probe with HEAD. In the OpenAPI document these would duplicate the operations above.
        health.MapMethods("live", [HttpMethods.Head], live).ExcludeFromDescription();
        health.MapMethods("ready", [HttpMethods.Head], ready).ExcludeFromDescription();

        // The probes are public, so only a caller with the API key gets the addresses of other nodes.
        IResult Check(ApiRequest request)
        {
            if ((keys?.WhyNotLoaded ?? request.WhyNotReady) is { } reason)
                return HostProblems.Of(StatusCodes.Status503ServiceUnavailable, PresenceErrorCode.Unavailable, reason);

            var (tracker, quarantined) = (request.Tracker, Quarantined(request.Tracker));
            var shown = request.HasApiKey ? quarantined : null;
            return TypedResults.Ok(new Readiness("ready", quarantined.Count, shown, StoreStatus(tracker), RedisStatus(tracker)));
        }

        string? StoreStatus(Tracker tracker) => hasStore ? StatusOf(tracker.IsStoreFailing) : null;
    }

    // An outage of Redis does not affect readiness, because a load balancer would then remove every node.
    private static string? RedisStatus(Tracker tracker) => tracker.Settings.Transport is null ? null : StatusOf(tracker.IsTransportFailing);

    private static string StatusOf(bool isFailing) => isFailing ? "failing" : "ok";

    // A quarantined peer is reported but does not affect readiness, because this node can still serve requests.
    private static List<string> Quarantined(Tracker tracker) =>
        [.. tracker.Nodes.Where(node => node.IsQuarantined).Select(node => node.Node.Address)];

    private sealed record Liveness(string Status);

    private sealed record Readiness(
        string Status,
        int QuarantinedCount,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] IEnumerable<string>? Quarantined = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Store = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Redis = null
    );
}
