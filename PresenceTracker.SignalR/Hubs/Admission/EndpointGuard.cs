using Microsoft.AspNetCore.Builder;

namespace PresenceTracker.SignalR.Hubs.Admission;

/// <summary>
/// A check that runs before an endpoint. It is also endpoint metadata, so that <see cref="HubAdmission"/> can apply it to an endpoint that
/// replaces the mapped one.
/// </summary>
/// <param name="check">Rejects the request, or calls the next delegate.</param>
internal sealed class EndpointGuard(Func<HttpContext, RequestDelegate, Task> check)
{
    public static IReadOnlyList<EndpointGuard> AllOf(Endpoint endpoint) => endpoint.Metadata.GetOrderedMetadata<EndpointGuard>();

    public void AddTo(EndpointBuilder endpoint)
    {
        AzureSignalRGuards.ThrowIfMissing(endpoint);
        endpoint.Metadata.Add(this);
        endpoint.RequestDelegate = Wrap(endpoint.RequestDelegate!);
    }

    public RequestDelegate Wrap(RequestDelegate next) => context => check(context, next);
}
