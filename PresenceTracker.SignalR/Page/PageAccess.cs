using Microsoft.AspNetCore.Authorization;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.SignalR.Page;

/// <summary>Admits operators: callers with the API key, and users who have passed a policy or role that the application requires.</summary>
internal sealed partial class PageAccess(IOptions<PresenceApiOptions> options, ILogger<PageAccess> logger) : IEndpointFilter
{
    private const string HowToFix =
        "Require a role or a named policy, as in MapPresencePage().RequireAuthorization(\"operators\"), or send the API key. "
        + "To make every authenticated user an operator, use a named policy that only calls RequireAuthenticatedUser().";

    private static readonly Refusal NoOperator = new(
        PresenceErrorCode.Forbidden,
        "Being authenticated is not enough to use the admin page. " + HowToFix
    );

    private bool _hasWarned;

    public async ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        var http = context.HttpContext;
        var metadata = http.GetEndpoint()!.Metadata;
        if (ApiKey.IsInHeader(http.Request, options.Value) || BackendAccess.RequiresRoleOrPolicy(http.GetEndpoint()))
            return await next(context).ConfigureAwait(false);

        var request = new ApiRequest(http);
        var caller = new Requester(request.Caller, HasApiKey: false, UserIds: []);
        if (caller.IsAnonymous && options.Value.ApiKey is not null)
            return Problems.Unauthorized(http.Response);

        // With neither an API key nor authentication, as on a development machine, operators cannot be identified, so the page is open.
        if (
            caller.IsAnonymous
            && !await request.Policy.CanAuthenticateAsync().ConfigureAwait(false)
            && await request.MayUseBackendRoutesAsync().ConfigureAwait(false)
        )
        {
            request.Policy.CheckRules(caller, topic: null, key: null)?.Throw();
            return await next(context).ConfigureAwait(false);
        }

        // A 401 makes the page prompt for the key. If only the key protects the page, authenticated users need that prompt too.
        if (options.Value.ApiKey is not null && metadata.GetMetadata<IAuthorizeData>() is null)
            return Problems.Unauthorized(http.Response);

        if (!Interlocked.Exchange(ref _hasWarned, true))
            LogNoOperators(HowToFix);
        return NoOperator.ToProblem(http.Response);
    }

    [LoggerMessage(
        3301,
        LogLevel.Warning,
        "The admin page rejected a request because no role or policy defines who may use the page. {HowToFix}"
    )]
    private partial void LogNoOperators(string howToFix);
}
