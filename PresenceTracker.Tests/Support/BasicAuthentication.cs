using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace PresenceTracker.Tests.Support;

/// <summary>HTTP Basic authentication with any password. Like Windows authentication, a browser repeats it for every page.</summary>
internal sealed class BasicAuthentication(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logger, UrlEncoder encoder)
    : AuthenticationHandler<AuthenticationSchemeOptions>(options, logger, encoder)
{
    public const string Name = "Basic";

    public static void AddTo(IServiceCollection services) =>
        services.AddAuthentication(Name).AddScheme<AuthenticationSchemeOptions, BasicAuthentication>(Name, null);

    /// <returns>The value of the Authorization header.</returns>
    public static string For(string user) => $"{Name} {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:password"))}";

    protected override Task<AuthenticateResult> HandleAuthenticateAsync()
    {
        if (Request.Headers.Authorization.ToString().Split(' ') is not [Name, var encoded])
            return Task.FromResult(AuthenticateResult.NoResult());

        var user = Encoding.UTF8.GetString(Convert.FromBase64String(encoded)).Split(':')[0];
        var identity = new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, user)], Name);
        return Task.FromResult(AuthenticateResult.Success(new AuthenticationTicket(new ClaimsPrincipal(identity), Name)));
    }

    protected override Task HandleChallengeAsync(AuthenticationProperties properties)
    {
        Response.Headers.WWWAuthenticate = $"{Name} realm=\"test\"";
        return base.HandleChallengeAsync(properties);
    }
}
