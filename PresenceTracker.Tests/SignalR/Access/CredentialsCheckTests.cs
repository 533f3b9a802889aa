using Microsoft.AspNetCore.Authentication.JwtBearer;
using Microsoft.AspNetCore.Authorization;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using PresenceTracker.SignalR.Client.Connections;
using PresenceTracker.SignalR.Connections;

namespace PresenceTracker.Tests.SignalR.Access;

/// <summary>A browser's <c>HEAD</c> request, to an application that reads <c>access_token</c> only from WebSocket requests.</summary>
public sealed class CredentialsCheckTests : WebServerTest
{
    private static readonly SymmetricSecurityKey Key = new(new byte[32]);

    private readonly string _token = new JsonWebTokenHandler().CreateToken(
        new SecurityTokenDescriptor
        {
            Issuer = "provider",
            Audience = "app",
            SigningCredentials = new(Key, SecurityAlgorithms.HmacSha256),
        }
    );

    [Fact]
    public async Task Only_an_invalid_or_missing_token_is_reported_as_rejected()
    {
        var app = await StartAsync();

        Assert.False(await IsRejectedAsync(app.Hub, _token));
        Assert.False(await IsRejectedAsync(new($"{app.Hub}?access_token={_token}"), token: null));
        Assert.True(await IsRejectedAsync(app.Hub, "invalid"));
        Assert.True(await IsRejectedAsync(app.Hub, token: null));

        static Task<bool> IsRejectedAsync(Uri hub, string? token) =>
            BrowserCredentialsCheck.IsRejectedAsync(hub, token, Timeout.InfiniteTimeSpan).InTime();
    }

    [Fact]
    public async Task A_stopping_node_answers_a_check_whose_token_it_cannot_read_with_503()
    {
        var app = await StartAsync();
        app.Services.GetRequiredService<ConnectionGate>().StopAdmitting();

        using var request = new HttpRequestMessage(HttpMethod.Head, $"{app.Hub}?access_token={_token}");
        using var response = await app.Http.SendAsync(request).InTime();

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
    }

    private static void Configure(JwtBearerOptions options)
    {
        options.TokenValidationParameters = new()
        {
            ValidIssuer = "provider",
            ValidAudience = "app",
            IssuerSigningKey = Key,
        };
        options.Events = new()
        {
            OnMessageReceived = context =>
            {
                if (context.HttpContext.WebSockets.IsWebSocketRequest)
                    context.Token = context.Request.Query["access_token"];
                return Task.CompletedTask;
            },
        };
    }

    private async Task<SignInApp> StartAsync() =>
        DisposeAfterTest(await SignInApp.StartAsync(SignInSetup.None, "http://127.0.0.1:0", services =>
            {
                services
                    .AddAuthorizationBuilder()
                    .SetDefaultPolicy(new AuthorizationPolicyBuilder("Bearer").RequireAuthenticatedUser().Build());
                services.AddAuthentication().AddJwtBearer(Configure);
            }));
}
