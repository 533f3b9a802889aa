using System.Security.Claims;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using PresenceTracker.Configuration;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host.Tokens;

/// <summary><c>presence-tracker token</c>: signs a user token with the configured secret, for trying things out.</summary>
internal static class TokenCommand
{
    public const string Name = "token";

    public const string Usage =
        "presence-tracker token --user ID [--join PATTERN,...] [--list PATTERN,...] [--friends PATTERN,...] [--meta JSON]\n"
        + "    [--track PATTERN,...] [--watch PATTERN,...] [--hide KEY,...] [--invisible] [--expires 1h]";

    private static readonly string[] ListOptions = ["join", "list", "track", "watch", "friends", "hide"];
    private static readonly string[] OwnOptions = ["user", "meta", "invisible", "expires", .. ListOptions];

    /// <param name="arguments">The arguments after <c>token</c>: the command's own options, and those of the Host.</param>
    /// <exception cref="HostStartException">An argument or a setting is invalid.</exception>
    public static string Run(IReadOnlyList<string> arguments)
    {
        var (own, others) = Split(arguments);
        if (HostApplication.ReadSettings(others).Tokens is not { Secrets: [var secret, ..] } settings)
        {
            throw new HostStartException($"no signing secret is configured: set {HostOption.JwtSecret.Spellings}");
        }

        var lifetime = own["expires"].LastOrDefault() is { } text ? TimeText.Parse(text) : TimeSpan.FromHours(1);
        if (lifetime is not { TotalDays: > 0 and <= 366 })
        {
            throw new HostStartException("--expires: expected a duration of up to 366d, such as 1h");
        }

        var payload = new JsonObject
        {
            [settings.UserClaim] = own["user"].LastOrDefault() ?? throw new HostStartException($"--user is required. Usage: {Usage}"),
            ["exp"] = (HostProgram.Clock.GetUtcNow() + lifetime.Value).ToUnixTimeSeconds(),
        };
        if (settings.Issuers is not null)
            payload["iss"] = settings.Issuers.Items[0];
        if (settings.Audiences is not null)
            payload[settings.AudienceClaim] = settings.Audiences.Items[0];
        if (ClaimOf(own, settings) is { Count: > 0 } claim)
            payload[settings.PresenceClaim] = claim;

        // The server would reject a token without its required claims.
        foreach (var rules in settings.RequiredClaims.Where(rule => !rule.IsNegated).GroupBy(rule => rule.Name))
            payload[rules.Key] ??=
                rules.Key == settings.PresenceClaim
                    ? new JsonObject()
                    : new JsonArray([.. rules.Select(rule => JsonValue.Create(rule.Value ?? "test"))]);

        var key = new SymmetricSecurityKey(Encoding.UTF8.GetBytes(secret));
        return new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(
            payload.ToJsonString(),
            new SigningCredentials(key, SecurityAlgorithms.HmacSha256)
        );
    }

    private static JsonObject ClaimOf(ILookup<string, string> own, TokenSettings settings)
    {
        var claim = new JsonObject();
        foreach (var option in ListOptions.Where(own.Contains))
        {
            // The Windows command prompt passes single quotes on.
            var items = own[option].Select(PlainText.Unquoted).SelectMany(PlainText.Items);
            claim[option] = new JsonArray([.. items.Select(item => JsonValue.Create(item))]);
        }

        if (own["meta"].LastOrDefault() is { } meta)
            claim["meta"] = JsonNode.Parse(Metas.Parse(meta).Utf8.Span);

        if (own["invisible"].LastOrDefault() is { } invisible)
        {
            claim["invisible"] = bool.TryParse(invisible, out var isInvisible)
                ? isInvisible
                : throw new HostStartException($"--invisible: expected true, false or no value, but got '{invisible}'");
        }

        var user = new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimsPresenceAuthorizer.ClaimType, claim.ToJsonString())]));
        return settings.Authorizer.Validate(user) is { } error ? throw new HostStartException(error) : claim;
    }

    private static (ILookup<string, string> Own, List<string> Others) Split(IReadOnlyList<string> arguments)
    {
        List<(string Name, string Value)> own = [];
        List<string> others = [];
        for (var i = 0; i < arguments.Count; i++)
        {
            var parts = arguments[i].Split('=', 2);
            if (OwnOptions.FirstOrDefault(option => parts[0] == $"--{option}") is not { } name)
            {
                others.Add(arguments[i]);
                continue;
            }

            var value =
                parts.Length == 2 ? parts[1]
                : name == "invisible" && arguments.ElementAtOrDefault(i + 1) is null or ['-', ..] ? "true"
                : arguments.ElementAtOrDefault(++i);
            own.Add((name, value is null or "" or ['-', '-', ..] ? throw new HostStartException($"--{name} needs a value") : value));
        }

        return (own.ToLookup(option => option.Name, option => option.Value), others);
    }
}
