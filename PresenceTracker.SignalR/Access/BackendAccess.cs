using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Infrastructure;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using PresenceTracker.SignalR.Http;

namespace PresenceTracker.SignalR.Access;

/// <summary>What can stand in for the API key in an application that has none.</summary>
internal static class BackendAccess
{
    /// <summary>Whether an endpoint for backends may be served without an API key.</summary>
    public static bool MayOmitKey(IServiceProvider services, Endpoint? endpoint) =>
        TrustsCallers(services, endpoint) || services.GetService<IHostEnvironment>()?.IsDevelopment() == true;

    /// <summary>Whether the application has declared that every request which reaches the endpoint is a backend's.</summary>
    public static bool TrustsCallers(IServiceProvider services, Endpoint? endpoint) =>
        services.GetRequiredService<IOptions<PresenceApiOptions>>().Value is { ApiKey: null } options
        && (options.AllowBackendsWithoutKey || RequiresRoleOrPolicy(endpoint));

    /// <summary>Whether the authorization middleware has required more of the caller than being authenticated.</summary>
    public static bool RequiresRoleOrPolicy(Endpoint? endpoint) =>
        endpoint?.Metadata is { } metadata
        && metadata.GetMetadata<IAllowAnonymous>() is null
        && (
            metadata.GetOrderedMetadata<IAuthorizeData>().Any(data => !string.IsNullOrWhiteSpace(data.Policy + data.Roles))
            || metadata
                .GetOrderedMetadata<AuthorizationPolicy>()
                .SelectMany(policy => policy.Requirements)
                .Any(requirement => requirement is not DenyAnonymousAuthorizationRequirement)
        );
}
