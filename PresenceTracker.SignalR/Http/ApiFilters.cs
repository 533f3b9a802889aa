using PresenceTracker.SignalR.Http.Routing;

namespace PresenceTracker.SignalR.Http;

/// <summary>The endpoint filters of the HTTP API and the admin page.</summary>
internal static class ApiFilters
{
    /// <summary>Converts expected failures to problem details. Any other exception propagates as a server error.</summary>
    public static async ValueTask<object?> ReportProblemsAsync(EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        var http = call.HttpContext;
        try
        {
            return await next(call).ConfigureAwait(false);
        }
        catch (Exception failure) when (Problems.IsReportable(failure))
        {
            if (failure is PresenceException known)
                new ApiRequest(http).Sessions.Rejections.Refused(http, Refusal.Of(known), Name("topic"), Name("key"));
            return Problems.From(failure, http.Response);
        }

        string? Name(string parameter) => http.Request.RouteValues[parameter] is string value ? RawPath.Decode(value) : null;
    }

    /// <inheritdoc cref="ApiRequest.CheckToken"/>
    public static ValueTask<object?> RejectExpiredToken(EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        ApiRequest.CheckToken(call.HttpContext);
        return next(call);
    }

    /// <summary>Requires the API key, or what stands in for it, before the request body is read.</summary>
    public static ValueTask<object?> RequireBackendAsync(EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        // Not async, because a request would have to resume in each filter that awaits its handler.
        var check = new ApiRequest(call.HttpContext).MayUseBackendRoutesAsync();
        return check is { IsCompletedSuccessfully: true, Result: true } ? next(call) : AwaitAsync(check, call, next);

        static async ValueTask<object?> AwaitAsync(Task<bool> check, EndpointFilterInvocationContext call, EndpointFilterDelegate next) =>
            await check.ConfigureAwait(false) ? await next(call).ConfigureAwait(false) : Problems.Unauthorized(call.HttpContext.Response);
    }

    /// <summary>Applies bans and <c>AllowAnonymous</c> to routes that the authorizer does not decide.</summary>
    public static ValueTask<object?> CheckCallerAsync(EndpointFilterInvocationContext call, EndpointFilterDelegate next)
    {
        var check = new ApiRequest(call.HttpContext).CheckCallerAsync();
        return check.IsCompletedSuccessfully ? next(call) : AwaitAsync(check, call, next);

        static async ValueTask<object?> AwaitAsync(Task check, EndpointFilterInvocationContext call, EndpointFilterDelegate next)
        {
            await check.ConfigureAwait(false);
            return await next(call).ConfigureAwait(false);
        }
    }

    /// <summary>For writes that a starting node serves or delays. The wait for peers has no timeout.</summary>
    public static ValueTask<object?> RejectWhileWaitingForPeers(EndpointFilterInvocationContext call, EndpointFilterDelegate next) =>
        new ApiRequest(call.HttpContext).WaitingForPeers is { } waiting ? new(waiting.ToProblem(call.HttpContext.Response)) : next(call);

    /// <summary>
    /// Allows a read only while this node is in sync with the others. Before that, or after the node has stopped, a response would look
    /// complete, and a client that trusted it would report false leaves or stop reporting changes. A draining node still responds. After
    /// the drain, callers should go to another node.
    /// </summary>
    public static ValueTask<object?> RequireReady(EndpointFilterInvocationContext call, EndpointFilterDelegate next) =>
        new ApiRequest(call.HttpContext) switch
        {
            { Gate.IsClosed: false, Tracker.IsInSync: true } => next(call),
            var request => new((request.WaitingForPeers ?? Refusal.NotReady).ToProblem(call.HttpContext.Response)),
        };
}
