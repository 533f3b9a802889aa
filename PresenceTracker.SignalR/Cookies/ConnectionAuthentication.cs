using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Diagnostics;
using Microsoft.AspNetCore.SignalR;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using PresenceTracker.SignalR.Connections;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// Decorates the application's authentication. Clients connect, poll and retry without their user, so those requests must neither extend a
/// sign-in nor start one. A first connection and a send do extend it. Sign-ins and sign-outs pass through a <see cref="SignInCookie"/>.
/// </summary>
internal sealed class ConnectionAuthentication(IAuthenticationService inner, IAuthenticationSchemeProvider schemes, RecentActivity recent)
    : IAuthenticationService
{
    /// <summary>Can be called repeatedly, and before or after <c>AddAuthentication</c>.</summary>
    public static void AddTo(IServiceCollection services)
    {
        OriginCheck.AddTo(services);
        var registered = services.LastOrDefault(IsAuthentication);
        if (registered?.ImplementationFactory?.Target is Factory || services.Any(service => service.ServiceType == typeof(Disabled)))
            return;

        // A later AddAuthentication keeps our registration, which must therefore create the default service.
        var original = registered ?? new ServiceCollection().AddAuthenticationCore().Last(IsAuthentication);
        services.Remove(original);
        services.Add(new(typeof(IAuthenticationService), new Factory(original, registered is not null).Create!, original.Lifetime));

        static bool IsAuthentication(ServiceDescriptor service) =>
            service.ServiceType == typeof(IAuthenticationService) && !service.IsKeyedService;
    }

    /// <summary>Undoes earlier calls of <see cref="AddTo"/>, and disables later ones.</summary>
    public static void RemoveFrom(IServiceCollection services)
    {
        services.TryAddSingleton(new Disabled());
        var hasAuthentication = services.Any(service => service.ServiceType == typeof(IAuthenticationSchemeProvider));
        for (var index = services.Count - 1; index >= 0; index--)
        {
            if (services[index].ImplementationFactory?.Target is not Factory factory)
                continue;

            if (factory.WasRegistered || hasAuthentication)
                services[index] = factory.Original;
            else
                services.RemoveAt(index);
        }
    }

    public async Task<AuthenticateResult> AuthenticateAsync(HttpContext context, string? scheme)
    {
        var socket = MayBeConnection(context) ? SocketActivity.Attach(context, recent) : null;
        var result = await inner.AuthenticateAsync(context, scheme).ConfigureAwait(false);
        if (
            result.None
            || await CookieHandlerAsync(context, scheme, schemes.GetDefaultAuthenticateSchemeAsync).ConfigureAwait(false) is not { } handler
        )
            return result;

        // The handler may have forwarded to another scheme.
        var cookie = new SignInCookie(context, handler.Options);
        var signIn =
            result.Ticket is { } ticket && ticket.AuthenticationScheme == handler.Scheme.Name ? Read(cookie, ticket, handler) : null;
        if (signIn is not null)
        {
            context.Features.Set(signIn);
            recent.NoteOrigin(signIn.Id, context.Request);
        }

        if (context.Response.HasStarted)
            return result;

        socket?.AddScheme(handler.Options);
        if (CookieRenewal.IsPending(handler) && RequestActivity.TryAddRenewal(context, handler))
            await LimitRenewalAsync(context, new CookieRenewal(handler, context, recent, signIn)).ConfigureAwait(false);

        // Registered last, so that it runs before a renewal can issue the deleted cookie again.
        if (signIn is not null && RevalidationResponse.Of(context) is null)
            context.Response.OnStarting(() => cookie.EndIfDeletedAsync(signIn));
        return result;
    }

    public Task ChallengeAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
        IsConnection(context) ? ChallengeConnectionAsync(context, scheme, properties) : inner.ChallengeAsync(context, scheme, properties);

    // A client would follow a redirect to the "access denied" page, and that request would renew the cookie.
    public Task ForbidAsync(HttpContext context, string? scheme, AuthenticationProperties? properties) =>
        IsConnection(context)
            ? WithoutRedirectAsync(context, StatusCodes.Status403Forbidden, () => inner.ForbidAsync(context, scheme, properties))
            : inner.ForbidAsync(context, scheme, properties);

    public async Task SignInAsync(HttpContext context, string? scheme, ClaimsPrincipal principal, AuthenticationProperties? properties)
    {
        if (RevalidationResponse.Of(context) is not null)
            return;

        if (await CookieHandlerAsync(context, scheme, schemes.GetDefaultSignInSchemeAsync).ConfigureAwait(false) is not { } handler)
        {
            await inner.SignInAsync(context, scheme, principal, properties).ConfigureAwait(false);
            return;
        }

        properties ??= new();
        await new SignInCookie(context, handler.Options)
            .SignInAsync(principal, properties, () => inner.SignInAsync(context, scheme, principal, properties))
            .ConfigureAwait(false);
        recent.NoteReplaced(CookieId.OfRequest(context, handler.Options));
    }

    public async Task SignOutAsync(HttpContext context, string? scheme, AuthenticationProperties? properties)
    {
        // Only the connection's cookie is rejected. The browser can have a newer one of the same sign-in, as after changing the password.
        if (RevalidationResponse.Of(context) is { } revalidation)
        {
            revalidation.HasSignedOut = true;
            return;
        }

        if (await CookieHandlerAsync(context, scheme, schemes.GetDefaultSignOutSchemeAsync).ConfigureAwait(false) is not { } handler)
        {
            await inner.SignOutAsync(context, scheme, properties).ConfigureAwait(false);
            return;
        }

        await new SignInCookie(context, handler.Options)
            .SignOutAsync(() => inner.SignOutAsync(context, scheme, properties))
            .ConfigureAwait(false);
        recent.NoteReplaced(CookieId.OfRequest(context, handler.Options));
    }

    private static CookieSignIn Read(SignInCookie cookie, AuthenticationTicket ticket, CookieAuthenticationHandler handler)
    {
        var signIn = cookie.Read(ticket);
        if (!RevocableCookie.IsPossibleWith(handler))
            return signIn;

        var claims = signIn.Claims;
        var issuedAt = ticket.Properties.IssuedUtc;
        return signIn with
        {
            KeepCookie = connect => new RevocableCookie(connect, handler.Scheme.Name, handler.Options)
            {
                Claims = claims,
                IssuedAt = issuedAt,
            },
        };
    }

    private static async Task LimitRenewalAsync(HttpContext context, CookieRenewal renewal)
    {
        if (MayBeConnection(context))
            await renewal.ReadOriginalAsync().ConfigureAwait(false);

        // Callbacks run newest first, so this one precedes the one in which the handler renews its cookie.
        context.Response.OnStarting(() => renewal.DecideAsync(isAutomatic: IsConnection(context) && !RequestActivity.IsFromUser(context)));
    }

    private static async ValueTask<CookieAuthenticationHandler?> CookieHandlerAsync(
        HttpContext context,
        string? scheme,
        Func<Task<AuthenticationScheme?>> getDefault
    )
    {
        scheme ??= (await getDefault().ConfigureAwait(false))?.Name;
        return scheme is not null && context.RequestServices?.GetService<IAuthenticationHandlerProvider>() is { } handlers
            ? await handlers.GetHandlerAsync(context, scheme).ConfigureAwait(false) as CookieAuthenticationHandler
            : null;
    }

    // Routing may not have run yet.
    private static bool MayBeConnection(HttpContext context) => context.GetEndpoint() is null || IsConnection(context);

    private static bool IsConnection(HttpContext context)
    {
        if (RevalidationResponse.Of(context) is not null)
            return true;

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
        // HEAD asks why a WebSocket has failed. The scheme may read tokens only from WebSocket requests, so 401 could be the wrong answer.
        var gate = HttpMethods.IsHead(context.Request.Method) ? context.RequestServices.GetService<ConnectionGate>() : null;
        if (gate is { IsAdmitting: false } && !context.Response.HasStarted)
        {
            Reject(context, StatusCodes.Status503ServiceUnavailable);
            return;
        }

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

    private sealed class Disabled;

    private sealed class Factory(ServiceDescriptor original, bool wasRegistered)
    {
        public ServiceDescriptor Original => original;

        public bool WasRegistered => wasRegistered;

        /// <returns>Null in an application without authentication, as if nothing were registered.</returns>
        public IAuthenticationService? Create(IServiceProvider services) =>
            services.GetService<IAuthenticationSchemeProvider>() is { } schemes
                ? new ConnectionAuthentication(CreateOriginal(services), schemes, services.GetRequiredService<RecentActivity>())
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
