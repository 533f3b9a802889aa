using System.Security.Claims;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using PresenceTracker.SignalR.Access;

namespace PresenceTracker.Tests.SignalR.Sockets;

/// <summary>The setup that <see cref="SocketTokenTests"/> shares with the end-to-end tests.</summary>
public abstract class SocketTokenTestBase : WebServerTest
{
    private protected Task<HubApp> StartAsync(IPresenceAuthorizer? authorizer = null, Action<IServiceCollection>? add = null) =>
        HubApp.StartAsync(
            url: ListenUrl,
            authorizer: authorizer,
            configure: options => options.AllowAnonymous = true,
            add: services =>
            {
                services.AddAuthentication("token").AddScheme<AuthenticationSchemeOptions, TokenHandler>("token", null);
                // The server closes a connection if revoking its access takes too long. The fake clock prevents that timeout.
                services.AddSingleton<TimeProvider>(new FakeTimeProvider());
                add?.Invoke(services);
            },
            map: app => app.MapPresenceSocket("/realtime/v1/websocket")
        );

    /// <summary>Accepts tokens of the form <c>user:NAME</c>, or <c>EXPIRY:NAME</c> with the expiry in Unix seconds.</summary>
    private sealed class TokenHandler(IOptionsMonitor<AuthenticationSchemeOptions> options, ILoggerFactory logger, UrlEncoder encoder)
        : AuthenticationHandler<AuthenticationSchemeOptions>(options, logger, encoder)
    {
        private const string Start = "Bearer user:";

        protected override Task<AuthenticateResult> HandleAuthenticateAsync() =>
            Task.FromResult(
                Request.Headers.Authorization.ToString() switch
                {
                    "" => AuthenticateResult.NoResult(),
                    "Bearer expired" => AuthenticateResult.Fail(new Microsoft.IdentityModel.Tokens.SecurityTokenExpiredException()),
                    "Bearer broken" => throw new InvalidOperationException("the authority does not answer"),
                    var header when Request.Path.StartsWithSegments("/socket") || Request.Path.StartsWithSegments("/realtime") =>
                        header.StartsWith(Start, StringComparison.Ordinal) ? Success(header[Start.Length..], until: null)
                        : header["Bearer ".Length..].Split(':') is [var expiry, var name]
                        && DateTimeOffset.FromUnixTimeSeconds(long.Parse(expiry)) is var until
                        && until > TimeProvider.GetUtcNow()
                            ? Success(name, until)
                        : AuthenticateResult.Fail("no user's token"),
                    _ => AuthenticateResult.Fail("not for this path"),
                }
            );

        private AuthenticateResult Success(string name, DateTimeOffset? until) =>
            AuthenticateResult.Success(
                new AuthenticationTicket(
                    new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.NameIdentifier, name)], Scheme.Name)),
                    new AuthenticationProperties { ExpiresUtc = until },
                    Scheme.Name
                )
            );
    }
}
