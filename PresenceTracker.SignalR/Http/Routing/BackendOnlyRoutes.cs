using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Http.Routing;

/// <summary>
/// HTTP routes that reject any request without the API key, and so every request if no key is set (except on an open standalone server).
/// An application that has no key, and guards the routes that it knows one by one, therefore cannot expose these by accident.
/// </summary>
internal static class BackendOnlyRoutes
{
    public static RouteGroupBuilder AddTo(IEndpointRouteBuilder api) => api.MapGroup("").AddEndpointFilter(RequireBackend);

    private static ValueTask<object?> RequireBackend(EndpointFilterInvocationContext call, EndpointFilterDelegate next) =>
        IsBackend(call.HttpContext)
            ? next(call)
            : throw new PresenceRefusedException("This route requires an API key. Set the option PresenceApiOptions.ApiKey.");

    private static bool IsBackend(HttpContext context)
    {
        var options = context.RequestServices.GetRequiredService<IOptions<PresenceApiOptions>>().Value;
        return options.HasOpenAdminPage || ApiKey.IsInHeader(context.Request, options);
    }
}
