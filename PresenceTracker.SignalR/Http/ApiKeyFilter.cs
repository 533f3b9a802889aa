using Microsoft.Extensions.Options;

namespace PresenceTracker.SignalR.Http;

/// <summary>Requires the API key, if one is configured, before the request body is read.</summary>
internal sealed class ApiKeyFilter(IOptions<PresenceApiOptions> options) : IEndpointFilter
{
    public ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        var http = context.HttpContext;
        return options.Value.ApiKey is null || ApiKey.IsInHeader(http.Request, options.Value)
            ? next(context)
            : ValueTask.FromResult<object?>(Problems.Unauthorized(http.Response));
    }
}
