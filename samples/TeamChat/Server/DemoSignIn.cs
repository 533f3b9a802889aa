using System.Security.Cryptography;
using System.Text;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace TeamChat;

/// <summary>
/// FOR DEMONSTRATION ONLY: issues a short-lived token for any name, without a password. Replace it with your identity provider.
/// </summary>
internal static class DemoSignIn
{
    private const string Application = "team-chat";
    private const int NameLengthMax = 40;

    public static void AddDemoSignIn(this WebApplicationBuilder builder)
    {
        var key = new SymmetricSecurityKey(Convert.FromHexString(builder.Configuration.GetRequiredSection("SigningKey").Value!));
        builder.Services.AddSingleton(new SigningCredentials(key, SecurityAlgorithms.HmacSha256));
        builder.Services.AddAuthorization();
        builder
            .Services.AddAuthentication()
            .AddJwtBearer(options =>
            {
                options.TokenValidationParameters = new()
                {
                    ValidIssuer = Application,
                    ValidAudience = Application,
                    IssuerSigningKey = key,
                    NameClaimType = "name",
                    ClockSkew = TimeSpan.Zero,
                };

                // Browsers cannot set headers on a WebSocket, so SignalR sends the token in the query string.
                options.Events = new()
                {
                    OnMessageReceived = context =>
                    {
                        context.Token = context.Request.Query["access_token"];
                        return Task.CompletedTask;
                    },
                };
            });
    }

    public static void MapDemoSignIn(this WebApplication app) => app.MapPost("/api/demo-token", IssueTokenAsync);

    private static async Task<IResult> IssueTokenAsync(
        TokenRequest request,
        ChatDatabase database,
        SigningCredentials credentials,
        IConfiguration configuration
    )
    {
        if (request.Name?.Trim() is not { Length: > 0 and <= NameLengthMax } name)
            return Results.Problem($"A name must have 1 to {NameLengthMax} characters.", statusCode: 400);

        // Names that differ only in case belong to the same user.
        var id = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name.ToUpperInvariant())))[..16];
        var user = await database.GetOrAddUserAsync(id, name);
        var seconds = configuration.GetValue<int>("TokenSeconds");
        var descriptor = new SecurityTokenDescriptor
        {
            Issuer = Application,
            Audience = Application,
            Claims = new Dictionary<string, object> { ["sub"] = user.Id, ["name"] = user.Name },
            Expires = DateTime.UtcNow.AddSeconds(seconds),
            SigningCredentials = credentials,
        };
        return Results.Ok(
            new
            {
                UserId = id,
                Token = new JsonWebTokenHandler().CreateToken(descriptor),
                ExpiresInSeconds = seconds,
            }
        );
    }

    private sealed record TokenRequest(string? Name);
}
