using System.Security.Claims;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.IdentityModel.Tokens;
using PresenceTracker.Host.Settings;

namespace PresenceTracker.Host.Tokens;

/// <summary><c>presence-tracker token --check</c>: prints why the server would reject a token, or what the token grants.</summary>
internal static partial class TokenCheck
{
    public const string Switch = "--check";
    public const string Usage = "presence-tracker token --check [options] < token.txt";

    // Escapes control characters, which a token could use to manipulate the terminal, but keeps other text readable.
    private static readonly JsonSerializerOptions Printable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <param name="arguments">The server's options.</param>
    /// <returns>Whether the server would become ready and accept the token.</returns>
    /// <exception cref="HostStartException">A setting is invalid, or the input is not a single token.</exception>
    public static async Task<bool> RunAsync(IReadOnlyList<string> arguments, Stream input, TextWriter output)
    {
        if (arguments is [[not '-', ..], ..])
            throw new HostStartException($"pass the token on standard input, where other users cannot see it: {Usage}");

        var settings = HostApplication.ReadSettings(arguments).Tokens
            ?? throw new HostStartException("user tokens are not enabled: pass the same --jwt options or variables as to the server");
        var text = await ReadTokenAsync(input);
        using var keys = new PublicKeys(settings, HostProgram.Clock, NullLogger<IssuerKeys>.Instance);
        await keys.RefreshAsync();
        try
        {
            if (keys.WhyNotLoaded is { } reason)
                throw new TokenRejectedException("unknown_key", $"The server would not become ready. {reason}");

            // Validation tolerates clock skew, but the endpoints reject a token from the moment it expires.
            var (user, expiresAt) = await new TokenValidator(settings, keys).ValidateAsync(text);
            if (expiresAt <= HostProgram.Clock.GetUtcNow())
                throw TokenRejectedException.Expired(expiresAt.UtcDateTime);

            PrintGrants(output, user, expiresAt, settings);
            return true;
        }
        catch (TokenRejectedException rejected)
        {
            PrintRejection(output, rejected, text);
            return false;
        }
    }

    private static async Task<string> ReadTokenAsync(Stream input)
    {
        // Detects a byte order mark: Windows PowerShell saves files as UTF-16.
        using var reader = new StreamReader(input);
        var buffer = new char[2 * TokenValidator.TokenLengthMax];
        var length = await reader.ReadBlockAsync(buffer);
        return PastedToken().Match(new string(buffer, 0, length)) is { Success: true } match
            ? match.Groups["token"].Value
            : throw new HostStartException($"standard input must contain exactly one token, on one line: {Usage}");
    }

    private static void PrintGrants(TextWriter output, ClaimsPrincipal user, DateTimeOffset expiresAt, TokenSettings settings)
    {
        output.WriteLine($"Accepted until {expiresAt:u}.");
        output.WriteLine($"user: {Json(user.FindFirstValue(ClaimTypes.NameIdentifier))}");
        foreach (var (field, path) in settings.Profile.Selected)
        {
            var shown = user.FindFirstValue(field) is { } value ? Json(value) : $"none (the token has no {path} claim that is a string)";
            output.WriteLine($"{field}: {shown}");
        }

        if (user.FindFirstValue(ClaimsPresenceAuthorizer.ClaimType) is not { } claim)
        {
            output.WriteLine($"join: {Json(settings.DefaultTopics)} (from --jwt-topics; the token has no {settings.PresenceClaim} claim)");
            return;
        }

        var grants = JsonElement.Parse(claim);
        if (!grants.TryGetProperty("join", out _))
            output.WriteLine("join: []");
        foreach (var grant in grants.EnumerateObject())
            output.WriteLine($"{grant.Name}: {Json(grant.Value)}");
    }

    // Omits the signature, so that the output cannot be used as a token.
    private static void PrintRejection(TextWriter output, TokenRejectedException rejected, string text)
    {
        output.WriteLine($"Rejected ({rejected.Reason}): {rejected.Message}");
        if (TokenValidator.Parse(text) is { } token && UnpairedSurrogates.FindIn(text) is null)
        {
            output.WriteLine($"header: {Json(JsonElement.Parse(Base64UrlEncoder.DecodeBytes(token.EncodedHeader)))}");
            output.WriteLine($"claims: {Json(JsonElement.Parse(Base64UrlEncoder.DecodeBytes(token.EncodedPayload)))}");
        }
    }

    private static string Json<T>(T value) => JsonSerializer.Serialize(value, Printable);

    // A token is often copied together with its quotes or its header.
    [GeneratedRegex("""^\s*["']?(Authorization:\s*)?(Bearer\s+)?(?<token>[^\s"']+)["']?\s*$""", RegexOptions.IgnoreCase)]
    private static partial Regex PastedToken();
}
