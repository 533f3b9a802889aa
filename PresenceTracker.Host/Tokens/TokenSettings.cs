using System.Text;
using PresenceTracker.Configuration;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host.Tokens;

/// <summary>The <c>--jwt-*</c> options, parsed and validated.</summary>
internal sealed class TokenSettings
{
    public const string ValidKeyUrl = "an https:// URL, or an http:// URL on this machine or with --jwt-allow-http";

    // RFC 7518, section 3.2. A shorter secret could be found by brute force from a single token.
    private const int SecretBytesMin = 32;

    // Setting any of these enables user tokens.
    private static readonly HostOption[] Options =
    [
        HostOption.JwtSecret,
        HostOption.JwtIssuer,
        HostOption.JwtKeysUrl,
        HostOption.JwtAudience,
        HostOption.JwtAudienceClaim,
        HostOption.JwtUserClaim,
        HostOption.JwtNameClaim,
        HostOption.JwtAvatarClaim,
        HostOption.JwtPresenceClaim,
        HostOption.JwtTopics,
    ];

    /// <summary>The HMAC secrets. <see cref="SecretFiles"/> can change them.</summary>
    public required IReadOnlyList<string> Secrets { get; set; }

    /// <summary>Null if the issuer is not checked, which is only allowed with a shared secret.</summary>
    public ClaimValues? Issuers { get; private init; }

    /// <summary>Null if the audience is not checked, which is only allowed with a shared secret.</summary>
    public ClaimValues? Audiences { get; private init; }

    public required string AudienceClaim { get; init; }

    public required string UserClaim { get; init; }

    public required ProfileClaims Profile { get; init; }

    public required string PresenceClaim { get; init; }

    public IReadOnlyList<ClaimRule> RequiredClaims { get; private init; } = [];

    public bool AllowsHttp { get; private init; }

    public IReadOnlyList<KeySource> KeySources { get; private set; } = [];

    /// <summary>The patterns of the topics that a token without a presence claim may join.</summary>
    public required IReadOnlyList<string> DefaultTopics { get; init; }

    public ClaimsPresenceAuthorizer Authorizer { get; private set; } = new();

    /// <returns>Null if no option is given.</returns>
    public static TokenSettings? Read(SettingValues values, SettingsReader reader, List<string> errors)
    {
        var allowsHttp = reader.Flag(HostOption.JwtAllowHttp.Name);
        var ruleTexts = ClaimValues.ItemsOf(values[HostOption.JwtRequiredClaims.Name]?.Joined ?? "");
        var rules = ParseEach(HostOption.JwtRequiredClaims, ruleTexts, ClaimRule.Format, ClaimRule.Parse, errors);
        if (!allowsHttp && rules.Count == 0 && !Options.Any(IsSet))
            return null;

        string?[] apiKeys = [reader.Text(HostOption.ApiKey.Name), reader.Text(HostOption.PreviousApiKey.Name)];
        var settings = new TokenSettings
        {
            Secrets = [.. (values[HostOption.JwtSecret.Name]?.Items ?? []).SelectMany(LinesOf)],
            Issuers = reader.Read(HostOption.JwtIssuer.Name, ClaimValues.Format, ClaimValues.Parse),
            Audiences = reader.Read(HostOption.JwtAudience.Name, ClaimValues.Format, ClaimValues.Parse),
            AudienceClaim = ClaimName(HostOption.JwtAudienceClaim),
            UserClaim = ClaimName(HostOption.JwtUserClaim),
            Profile = new(OptionalClaimName(HostOption.JwtNameClaim), OptionalClaimName(HostOption.JwtAvatarClaim)),
            PresenceClaim = ClaimName(HostOption.JwtPresenceClaim),
            RequiredClaims = rules,
            AllowsHttp = allowsHttp,
            DefaultTopics = reader.List(HostOption.JwtTopics.Name, "topic patterns", PlainText.Unquoted),
        };
        settings.KeySources = settings.ReadKeySources(reader, errors);

        var hasProvider = IsSet(HostOption.JwtKeysUrl) || IsSet(HostOption.JwtIssuer);
        if (settings.Secrets.Count == 0 && !hasProvider)
            errors.Add("user tokens need a key: set --jwt-secret or --jwt-issuer");
        if (FindFormatError(settings.Secrets, apiKeys) is { } expected)
            errors.Add($"{HostOption.JwtSecret.Spellings}: expected {expected}");
        if (hasProvider && !IsSet(HostOption.JwtAudience))
            errors.Add("--jwt-issuer and --jwt-keys-url require --jwt-audience, so that tokens for other applications are rejected");
        if (IsSet(HostOption.JwtKeysUrl) && !IsSet(HostOption.JwtIssuer))
            errors.Add(
                "--jwt-keys-url requires --jwt-issuer with the iss claim of your tokens, because a provider's tenants can share keys"
            );
        if (IsSet(HostOption.JwtAudienceClaim) && !IsSet(HostOption.JwtAudience))
            errors.Add("--jwt-audience-claim requires --jwt-audience");
        if (settings.AudienceClaim == "iss")
            errors.Add("--jwt-audience-claim cannot be iss, which would accept the issuer's tokens for all other applications");
        if (reader.Flag(HostOption.Insecure.Name))
            errors.Add("--insecure cannot be combined with user tokens");
        try
        {
            settings.Authorizer = new ClaimsPresenceAuthorizer(settings.DefaultTopics);
        }
        catch (FormatException invalid)
        {
            errors.Add($"{HostOption.JwtTopics.Argument}: {invalid.Message}");
        }

        return settings;

        bool IsSet(HostOption option) => reader.Text(option.Name) is not null;

        string ClaimName(HostOption option) => OptionalClaimName(option) ?? option.Default;

        string? OptionalClaimName(HostOption option) =>
            reader.Read(option.Name, "the name of one claim", text => ClaimValues.Parse(text)?.Items is [var name] ? name : null);
    }

    public static string[] LinesOf(string text) =>
        text.Split(['\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <returns>A description of the expected format; null if the secrets are valid. Never contains a secret.</returns>
    public static string? FindFormatError(IReadOnlyList<string> secrets, IEnumerable<string?> apiKeys) =>
        secrets.Any(PlainText.IsPlaceholder) ? PlainText.InPlaceOfPlaceholder
        : secrets.Any(secret => secret.Any(character => char.IsControl(character) || character == '\uFFFD')) ? "text in UTF-8"
        // A comment would become a secret that anyone can guess.
        : secrets.Count > 1 && secrets.Any(secret => secret is ['#', ..] or ['/', '/', ' ', ..]) ? "one secret per line, without comments"
        : secrets.Any(secret => Encoding.UTF8.GetByteCount(secret) < SecretBytesMin)
            ? $"at least {SecretBytesMin} bytes per line, such as the output of openssl rand -base64 32"
        : secrets.Intersect(apiKeys).Any() ? "a secret that differs from the API key"
        : null;

    /// <returns>Null if the URL is invalid, or uses HTTP without the opt-in: anyone on the network could then replace the keys.</returns>
    public Uri? KeyUrlOf(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url)
        && (url.Scheme == "https" || (url.Scheme == "http" && (url.IsLoopback || AllowsHttp)))
            ? url
            : null;

    /// <summary>Parses the items of an option. Invalid ones are reported and left out.</summary>
    private static List<T> ParseEach<T>(HostOption option, string[] items, string expected, Func<string, T?> parse, List<string> errors)
    {
        errors.AddRange(items.Where(item => parse(item) is null).Select(item => $"{option.Argument} {item}: expected {expected}"));
        return [.. items.Select(parse).OfType<T>()];
    }

    private List<KeySource> ReadKeySources(SettingsReader reader, List<string> errors)
    {
        if (reader.Text(HostOption.JwtKeysUrl.Name) is not null)
            return reader.Read(HostOption.JwtKeysUrl.Name, ValidKeyUrl, KeyUrlOf) is { } keysUrl ? [new(keysUrl, Issuer: null)] : [];
        if (Secrets.Count > 0 || Issuers is null)
            return [];

        return ParseEach(HostOption.JwtIssuer, Issuers.Items, ValidKeyUrl, DiscoveryDocumentOf, errors);

        KeySource? DiscoveryDocumentOf(string issuer) =>
            KeyUrlOf($"{issuer.TrimEnd('/')}/.well-known/openid-configuration") is { } url ? new KeySource(url, issuer) : null;
    }
}
