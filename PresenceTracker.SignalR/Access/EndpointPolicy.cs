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
        var services = request.RequestServices;
        var policy = services.GetService<IAuthorizationPolicyProvider>() is { } policies
            ? await AuthorizationPolicy.CombineAsync(policies, endpoint.Metadata).ConfigureAwait(false)
            : null;
        var result = await AuthenticateAsync(request, policy).ConfigureAwait(false);
        if (!result.Succeeded)
            return (result, IsAuthorized: false);

        request.User = result.Principal;
        if (policy is null || endpoint.Metadata.GetMetadata<IAllowAnonymous>() is not null)
            return (result, IsAuthorized: true);

        var evaluator = services.GetRequiredService<IPolicyEvaluator>();
        var authorization = await evaluator.AuthorizeAsync(policy, result, request, request).ConfigureAwait(false);
        return (result, authorization.Succeeded);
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
