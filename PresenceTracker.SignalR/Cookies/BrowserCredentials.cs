using System.Security.Claims;
using Microsoft.Extensions.DependencyInjection;

namespace PresenceTracker.SignalR.Cookies;

/// <summary>
/// The credentials that a browser adds to the requests of any page: cookies, HTTP and Windows authentication, and a client certificate.
/// </summary>
internal static class BrowserCredentials
{
    private static readonly HashSet<string> HttpSchemes = new(
        ["Basic", "Digest", "Negotiate", "NTLM", "Kerberos"],
        StringComparer.OrdinalIgnoreCase
    );

    /// <summary>Whether the request has an authenticated user, who may come from such a credential.</summary>
    public static bool MayHaveAuthenticated(HttpContext context)
    {
        if (!context.User.Identities.Any(identity => identity.IsAuthenticated))
            return false;

        if (context.Request.Headers.Cookie.Count > 0 || HasHttpAuthentication(context.Request))
            return true;

        return context.Connection.ClientCertificate is not null || context.User.Identities.Any(IsFromHttpAuthentication);
    }

    public static bool IsFromHttpOrCertificate(ClaimsIdentity identity) =>
        IsFromHttpAuthentication(identity) || identity.AuthenticationType == "Certificate";

    /// <summary>Calls the function with a copy of the request that has none of them, no body, and a service scope of its own.</summary>
    public static async Task<T> AskWithoutAsync<T>(HttpContext original, Func<HttpContext, Task<T>> ask)
    {
        var scope = original.RequestServices.CreateAsyncScope();
        await using var scopeLifetime = scope.ConfigureAwait(false);
        var copy = new DefaultHttpContext { RequestServices = scope.ServiceProvider, RequestAborted = original.RequestAborted };
        new RequestCopy(original).ApplyTo(copy);
        copy.Request.Headers.Remove("Cookie");
        if (HasHttpAuthentication(copy.Request))
            copy.Request.Headers.Remove("Authorization");

        return await ask(copy).ConfigureAwait(false);
    }

    private static bool HasHttpAuthentication(HttpRequest request) =>
        request.Headers.Authorization.Any(header => HttpSchemes.Contains(header?.Split(' ')[0] ?? ""));

    // Windows authentication applies to a whole TCP connection, whose later requests have no header.
    private static bool IsFromHttpAuthentication(ClaimsIdentity identity) => HttpSchemes.Contains(identity.AuthenticationType ?? "");
}
