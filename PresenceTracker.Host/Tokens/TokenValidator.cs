using System.Security.Claims;
using System.Text;
using System.Text.Json;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host.Tokens;

/// <summary>Validates user tokens, for requests and for <c>token --check</c>. Thread-safe.</summary>
internal sealed class TokenValidator(TokenSettings settings, PublicKeys publicKeys)
{
    public const int TokenLengthMax = 32 * 1024;

    private const int Hs512KeyBytes = 64;

    private static readonly string[] Symmetric = ["HS256", "HS384", "HS512"];
    private static readonly string[] Rsa = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"];
    private static readonly string[] Asymmetric = [.. Rsa, "ES256", "ES384", "ES512", .. Ed25519Key.Algorithms];
    private static readonly TimeSpan ClockSkew = TimeSpan.FromSeconds(30);

    // Below the 5 s that a Supabase join waits for authentication.
    private static readonly TimeSpan KeyWait = TimeSpan.FromSeconds(4);

    private readonly JsonWebTokenHandler _handler = new();
    private readonly string[] _algorithms =
    [
        .. settings.Secrets.Count > 0 ? Symmetric : [],
        .. settings.KeySources.Count > 0 ? Asymmetric : [],
    ];

    /// <summary>Decodes a token without validating it.</summary>
    /// <returns>Null if the text is not a JWT with readable claims.</returns>
    public static JsonWebToken? Parse(string text)
    {
        try
        {
            return new JsonWebToken(text) is { IsEncrypted: false } token ? token : null;
        }
        catch (Exception malformed) when (malformed is ArgumentException or FormatException or JsonException)
        {
            return null;
        }
    }

    /// <returns>A user with only the claims that the Host reads, because a connection keeps them and a token can have hundreds.</returns>
    /// <exception cref="TokenRejectedException">The token is not valid.</exception>
    public async Task<(ClaimsPrincipal User, DateTimeOffset ExpiresAt)> ValidateAsync(string text)
    {
        if (text.Length > TokenLengthMax)
            throw new TokenRejectedException("malformed", $"The token exceeds the limit of {TokenLengthMax} characters.");

        try
        {
            return await ValidateAsync(Parse(text) ?? throw UnpairedSurrogates.FindIn(text) ?? TokenRejectedException.Malformed());
        }
        catch (InvalidOperationException) when (UnpairedSurrogates.FindIn(text) is { } cause)
        {
            // Nested values are decoded only when they are read.
            throw cause;
        }
    }

    // Most JWT libraries sign HS512 with a secret of any length, but Microsoft's requires 64 bytes.
    // HMAC itself pads a key with zeros (RFC 2104), so the padding changes no signature.
    private static SymmetricSecurityKey KeyOf(string secret)
    {
        var bytes = Encoding.UTF8.GetBytes(secret);
        Array.Resize(ref bytes, Math.Max(bytes.Length, Hs512KeyBytes));
        return new SymmetricSecurityKey(bytes);
    }

    // An array yields one value per item.
    private static string[] ValuesOf(JsonWebToken token, string name) =>
        [.. token.Claims.Where(claim => claim.Type == name && claim.ValueType != JsonClaimValueTypes.Json).Select(claim => claim.Value)];

    private async Task<(ClaimsPrincipal User, DateTimeOffset ExpiresAt)> ValidateAsync(JsonWebToken token)
    {
        var keys = await FindKeysAsync(token);
        var parameters = new TokenValidationParameters
        {
            ValidateIssuer = settings.Issuers is not null,
            ValidIssuers = settings.Issuers?.Accepted,
            AudienceValidator = (_, _, _) => ValidateAudience(token),
            ValidAlgorithms = _algorithms,
            ClockSkew = ClockSkew,
            TryAllIssuerSigningKeys = false,
            IssuerSigningKeyResolver = (_, _, _, _) => keys,
        };
        var result = await _handler.ValidateTokenAsync(token, parameters);
        return result.IsValid
            ? (UserOf(token), new DateTimeOffset(token.ValidTo.Ticks, TimeSpan.Zero))
            : throw TokenRejectedException.Of(result.Exception, settings);
    }

    private async Task<SecurityKey[]> FindKeysAsync(JsonWebToken token)
    {
        if (!_algorithms.Contains(token.Alg))
            throw new TokenRejectedException("algorithm", $"The token must be signed with {string.Join(", ", _algorithms)}.");

        // The algorithm selects the source, so a public key is never used as an HMAC secret.
        if (Symmetric.Contains(token.Alg))
            return [.. settings.Secrets.Select(KeyOf)];

        // If the keys of a configured issuer failed to load, its URL may be a misspelling of this token's issuer, so add that error as a
        // hint.
        var source = publicKeys.For(token.Issuer) ?? throw TokenRejectedException.WrongIssuer(settings, publicKeys.WhyNotLoaded);
        if (source.Find(token.Kid).Length == 0)
            await source.RefreshAsync().WaitAsync(KeyWait, HostProgram.Clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // Read before the keys, which can arrive at any moment.
        var whyNotLoaded = source.WhyNotLoaded;
        return source.Find(token.Kid) is { Length: > 0 } keys
            ? keys
            : throw new TokenRejectedException(
                "unknown_key",
                whyNotLoaded ?? "The token's signing key (kid) is unknown. A new key is accepted within 30 seconds of being published."
            )
            {
                IsTemporary = whyNotLoaded is not null,
            };
    }

    /// <summary>Applies the library's audience check, which throws on a mismatch, to the configured claim.</summary>
    private bool ValidateAudience(JsonWebToken token)
    {
        if (settings.Audiences is { } audiences)
            Validators.ValidateAudience(ValuesOf(token, settings.AudienceClaim), token, new() { ValidAudiences = audiences.Accepted });
        return true;
    }

    private ClaimsPrincipal UserOf(JsonWebToken token)
    {
        if (ValuesOf(token, settings.UserClaim) is not [{ Length: > 0 } id])
        {
            throw new TokenRejectedException(
                "claims",
                $"The token has no {settings.UserClaim} claim. Set it to the user's id, or name another claim with --jwt-user-claim."
            );
        }

        var claims = JsonElement.Parse(Base64UrlEncoder.DecodeBytes(token.EncodedPayload));
        if (settings.RequiredClaims.FirstOrDefault(rule => !rule.IsMetBy(claims)) is { } failed)
            throw new TokenRejectedException("claims", $"{failed.Violation} (option: {HostOption.JwtRequiredClaims.Argument}).");

        var identity = new ClaimsIdentity(
            [new Claim(ClaimTypes.NameIdentifier, id), token.GetClaim(JwtRegisteredClaimNames.Exp), .. settings.Profile.ReadFrom(claims)],
            TokenAuthentication.SchemeName
        );

        // Reads the JSON, because an empty array, which PHP writes for an empty map, yields no claim and would select the default topics.
        if (claims.TryGetProperty(settings.PresenceClaim, out var claim))
        {
            // Some providers allow only strings as custom claims.
            if (claim.ValueKind is not (JsonValueKind.Object or JsonValueKind.String))
                throw new TokenRejectedException("claims", $"The token's {settings.PresenceClaim} claim must be a JSON object.");
            identity.AddClaim(new Claim(ClaimsPresenceAuthorizer.ClaimType, claim.ToString()));
        }

        var user = new ClaimsPrincipal(identity);
        return settings.Authorizer.Validate(user) is { } error
            ? throw UnpairedSurrogates.FindIn(token.EncodedToken, settings.PresenceClaim) ?? new TokenRejectedException("claims", error)
            : user;
    }
}
