using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Policy;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Access;

/// <summary>Does what the authentication and authorization middleware do for an endpoint, with a request that has passed neither.</summary>
internal static class EndpointPolicy
{
    /// <summary>Authenticates with the default scheme. Returns <c>NoResult</c> if the application has none.</summary>
    public static async Task<AuthenticateResult> UseDefaultSchemeAsync(HttpContext request) =>
        request.RequestServices.GetService<IAuthenticationSchemeProvider>() is { } schemes
        && await schemes.GetDefaultAuthenticateSchemeAsync().ConfigureAwait(false) is not null
            ? await request.AuthenticateAsync().ConfigureAwait(false)
            : AuthenticateResult.NoResult();

    /// <summary>Sets the request's user, if a scheme of the endpoint finds one.</summary>
    /// <returns>The result of the schemes, and whether they have found a user who may use the endpoint.</returns>
    public static async Task<(AuthenticateResult Result, bool IsAuthorized)> EvaluateAsync(HttpContext request, Endpoint endpoint)
    {
        request.SetEndpoint(endpoint);
        var policy = await PolicyOfAsync(request, endpoint).ConfigureAwait(false);
        var result = await AuthenticateAsync(request, policy).ConfigureAwait(false);
        return (result, result.Succeeded && await AuthorizeAsync(request, endpoint, policy, result).ConfigureAwait(false));
    }

    /// <summary>Whether the user of the ticket may use the endpoint. Asks no scheme.</summary>
    public static async Task<bool> AllowsAsync(HttpContext request, Endpoint endpoint, AuthenticationTicket ticket)
    {
        var policy = await PolicyOfAsync(request, endpoint).ConfigureAwait(false);
        return await AuthorizeAsync(request, endpoint, policy, AuthenticateResult.Success(ticket)).ConfigureAwait(false);
    }

    private static async Task<AuthorizationPolicy?> PolicyOfAsync(HttpContext request, Endpoint endpoint) =>
        request.RequestServices.GetService<IAuthorizationPolicyProvider>() is { } policies
            ? await AuthorizationPolicy.CombineAsync(policies, endpoint.Metadata).ConfigureAwait(false)
            : null;

    private static async Task<bool> AuthorizeAsync(
        HttpContext request,
        Endpoint endpoint,
        AuthorizationPolicy? policy,
        AuthenticateResult success
    )
    {
        request.User = success.Principal!;
        if (policy is null || endpoint.Metadata.GetMetadata<IAllowAnonymous>() is not null)
            return true;

        var evaluator = request.RequestServices.GetRequiredService<IPolicyEvaluator>();
        var authorization = await evaluator.AuthorizeAsync(policy, success, request, request).ConfigureAwait(false);
        return authorization.Succeeded;
    }

    private static async Task<AuthenticateResult> AuthenticateAsync(HttpContext request, AuthorizationPolicy? policy)
    {
        if (policy is not { AuthenticationSchemes.Count: > 0 })
            return await UseDefaultSchemeAsync(request).ConfigureAwait(false);

        // The evaluator merges all schemes' identities, but drops their failures. Without a result, ask each scheme for its cached one.
        var evaluator = request.RequestServices.GetRequiredService<IPolicyEvaluator>();
        var result = await evaluator.AuthenticateAsync(policy, request).ConfigureAwait(false);
        foreach (var scheme in policy.AuthenticationSchemes)
            result = result.None ? await request.AuthenticateAsync(scheme).ConfigureAwait(false) : result;
        return result;
    }
}
