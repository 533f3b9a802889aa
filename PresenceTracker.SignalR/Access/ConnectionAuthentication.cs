using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Access;

/// <summary>
/// Decorates the application's authentication. Clients connect, poll and retry without their user, so those requests must neither extend a
/// sign-in nor start one. All other requests pass through unchanged.
/// </summary>
internal sealed class ConnectionAuthentication(IAuthenticationService inner, IAuthenticationSchemeProvider schemes) : IAuthenticationService
{
    /// <summary>Can be called repeatedly, and before or after <c>AddAuthentication</c>.</summary>
    public static void AddTo(IServiceCollection services)
    {
        var registered = services.LastOrDefault(IsAuthentication);
        if (registered?.ImplementationFactory?.Target is Factory)
            return;

        // A later AddAuthentication keeps our registration, which must therefore create the default service.
        var original = registered ?? new ServiceCollection().AddAuthenticationCore().Last(IsAuthentication);
        services.Remove(original);
        services.Add(new(typeof(IAuthenticationService), new Factory(original, registered is not null).Create!, original.Lifetime));

        static bool IsAuthentication(ServiceDescriptor service) =>
            service.ServiceType == typeof(IAuthenticationService) && !service.IsKeyedService;
    }

    public async Task<AuthenticateResult> AuthenticateAsync(HttpContext context, string? scheme)
    {
        var result = await inner.AuthenticateAsync(context, scheme).ConfigureAwait(false);
        if (result.None || context.Response.HasStarted)
            return result;

        // Routing may not have run yet. Callbacks run newest first, so this one precedes the one in which the handler renews its cookie.
        if (await CookieHandlerAsync(context, scheme).ConfigureAwait(false) is { } handler && CookieRenewal.IsPending(handler))
            context.Response.OnStarting(() => IsConnection(context) ? CookieRenewal.KeepExpiryAsync(handler, context) : Task.CompletedTask);
        return result;
    }

    public Task ChallengeAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
        IsConnection(context) ? ChallengeConnectionAsync(context, scheme, properties) : inner.ChallengeAsync(context, scheme, properties);

    // A client would follow a redirect to the "access denied" page, and that request would renew the cookie.
    public Task ForbidAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
        IsConnection(context)
            ? WithoutRedirectAsync(context, StatusCodes.Status403Forbidden, () => inner.ForbidAsync(context, scheme, properties))
            : inner.ForbidAsync(context, scheme, properties);

    public Task SignInAsync(HttpContext context, string? scheme, ClaimsPrincipal principal, AuthenticationProperties? properties) =>
        inner.SignInAsync(context, scheme, principal, properties);

    public Task SignOutAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
        inner.SignOutAsync(context, scheme, properties);

    private static bool IsConnection(HttpContext context)
    {
        // An error page replaces the endpoint.
        var endpoint = context.Features.Get<IStatusCodeReExecuteFeature>()?.Endpoint
            ?? context.Features.Get<IExceptionHandlerFeature>()?.Endpoint
            ?? context.GetEndpoint();

        // Our clients send their ID, and keep retrying on any hub.
        return endpoint?.Metadata.GetMetadata<ConnectionEndpointAttribute>() is not null
            || (endpoint?.Metadata.GetMetadata<HubMetadata>() is not null && context.Request.Query.ContainsKey("presence_client"));
    }

    private static bool IsRemote(Type? handler) =>
        handler is not null
        && (
            (handler.IsGenericType && handler.GetGenericTypeDefinition() == typeof(RemoteAuthenticationHandler<>))
            || IsRemote(handler.BaseType)
        );

    private static async Task WithoutRedirectAsync(HttpContext context, int status, Func<Task> respond)
    {
        var cookies = context.Response.Headers.SetCookie;
        await respond().ConfigureAwait(false);
        if (!context.Response.HasStarted && context.Response.Headers.Remove("Location"))
        {
            context.Response.Headers.SetCookie = cookies;
            Reject(context, status);
        }
    }

    // Writes no body, because another scheme of the policy may still add its header. A status code page could redirect again.
    private static void Reject(HttpContext context, int status)
    {
        context.Response.StatusCode = status;
        context.Features.Get<IStatusCodePagesFeature>()?.Enabled = false;
    }

    private async Task ChallengeConnectionAsync(HttpContext context, string? scheme, AuthenticationProperties? properties)
    {
        // A remote scheme such as OpenID Connect would call its provider. Others, such as Negotiate, send headers that the client needs.
        var target = await (scheme is null ? schemes.GetDefaultChallengeSchemeAsync() : schemes.GetSchemeAsync(scheme)).ConfigureAwait(
            false
        );
        if (!IsRemote(target?.HandlerType))
            await WithoutRedirectAsync(context, StatusCodes.Status401Unauthorized, ChallengeSchemeAsync).ConfigureAwait(false);
        else if (!context.Response.HasStarted)
            Reject(context, StatusCodes.Status401Unauthorized);

        Task ChallengeSchemeAsync() => inner.ChallengeAsync(context, scheme, properties);
    }

    private async ValueTask<CookieAuthenticationHandler?> CookieHandlerAsync(HttpContext context, string? scheme)
    {
        scheme ??= (await schemes.GetDefaultAuthenticateSchemeAsync().ConfigureAwait(false))?.Name;
        return scheme is not null && context.RequestServices?.GetService<IAuthenticationHandlerProvider>() is { } handlers
            ? await handlers.GetHandlerAsync(context, scheme).ConfigureAwait(false) as CookieAuthenticationHandler
            : null;
    }

    private sealed class Factory(ServiceDescriptor original, bool wasRegistered)
    {
        /// <returns>Null in an application without authentication, as if nothing were registered.</returns>
        public IAuthenticationService? Create(IServiceProvider services) =>
            services.GetService<IAuthenticationSchemeProvider>() is { } schemes
                ? new ConnectionAuthentication(CreateOriginal(services), schemes)
            : wasRegistered ? CreateOriginal(services)
            : null;

        private IAuthenticationService CreateOriginal(IServiceProvider services) =>
            (IAuthenticationService)(
                original.ImplementationInstance
                ?? original.ImplementationFactory?.Invoke(services)
                ?? ActivatorUtilities.CreateInstance(services, original.ImplementationType!)
            );
    }
}
