using System.Diagnostics.Metrics;
using System.Text.Encodings.Web;
using Microsoft.AspNetCore.Authentication;
using Microsoft.Extensions.Options;
using PresenceTracker.Diagnostics;
using PresenceTracker.SignalR.Access;
using PresenceTracker.SignalR.Http;
using PresenceTracker.SignalR.Hubs;

namespace PresenceTracker.Host.Tokens;

/// <summary>Authenticates a request as a backend by the API key, or as a user by a JWT.</summary>
internal sealed partial class TokenAuthentication(
    TokenValidator validator,
    IOptions<PresenceApiOptions> api,
    Tracker tracker,
    IMeterFactory meters,
    ILogger<TokenAuthentication> logger
)
{
    public const string SchemeName = "Bearer";

    private readonly LogThrottle _logThrottle = new(tracker.SystemClock);
    private readonly Counter<long> _rejected = meters
        .Create(PresenceMetrics.MeterName)
        .CreateCounter<long>("presence.tokens.rejected", "{token}", "User tokens that were rejected, by reason.");

    public static void AddTo(IServiceCollection services, TokenSettings settings)
    {
        services.AddSingleton(settings).AddSingleton<TokenAuthentication>().AddSingleton<TokenValidator>().AddSingleton(HostProgram.Clock);
        services.AddSingleton<PublicKeys>().AddHostedService(provider => provider.GetRequiredService<PublicKeys>());
        services.AddSingleton<IPresenceAuthorizer, HostAuthorizer>();

        // Also closes Supabase sockets that never send a token.
        services.PostConfigure<PresenceHubOptions>(hub => hub.AllowAnonymous = false);

        // HostAuthorizer checks the keys of users, and lets a backend choose any.
        services.PostConfigure<PresenceHubOptions>(hub => hub.AllowOtherKeys = true);

        // Not AddAuthentication, whose data protection would write a key ring to the home directory that nothing uses.
        services.AddWebEncoders().AddTransient<Handler>();
        services.AddAuthenticationCore(schemes =>
        {
            schemes.DefaultScheme = SchemeName;
            schemes.AddScheme<Handler>(SchemeName, displayName: null);
        });
    }

    private async Task<AuthenticateResult> AuthenticateAsync(HttpContext context)
    {
        var credentials = RequestCredentials.Of(context.Request).ToList();
        if (credentials.Any(credential => ApiKey.Matches(credential, api.Value)))
            return AuthenticateResult.Success(new(HostAuthorizer.NewBackend(), SchemeName));
        if (credentials is not [var token, ..])
            return AuthenticateResult.NoResult();

        try
        {
            var (user, expiresAt) = await validator.ValidateAsync(token);
            return AuthenticateResult.Success(new(user, new AuthenticationProperties { ExpiresUtc = expiresAt }, SchemeName));
        }
        catch (TokenRejectedException rejected)
        {
            // supabase-js must connect with some project key, and sends the user's token later. That key is not a valid token, so do not
            // record its rejection.
            if (TokenGate.AccessOf(context) != EndpointAccess.Anyone)
                Record(rejected);
            return AuthenticateResult.Fail(rejected);
        }
    }

    // A browser hides the response to a WebSocket request, so the log may be the only place where a developer sees the cause.
    private void Record(TokenRejectedException rejected)
    {
        _rejected.Add(1, new("node", tracker.Self.Address), new("reason", rejected.Reason));
        if (_logThrottle.ShouldLog(rejected.Cause))
            LogRejected(rejected.Reason, LogText.Escape(rejected.Message));
    }

    [LoggerMessage(5030, LogLevel.Warning, "Rejected a user token ({Reason}): {Error} Each cause is logged at most once in ten minutes")]
    private partial void LogRejected(string reason, string error);

    // ASP.NET Core creates one for each request. It logs each failure at the level Information, which appsettings.json turns off.
    private sealed class Handler(
        TokenAuthentication authentication,
        IOptionsMonitor<AuthenticationSchemeOptions> options,
        ILoggerFactory loggers,
        UrlEncoder encoder
    ) : AuthenticationHandler<AuthenticationSchemeOptions>(options, loggers, encoder)
    {
        protected override Task<AuthenticateResult> HandleAuthenticateAsync() => authentication.AuthenticateAsync(Context);
    }
}
