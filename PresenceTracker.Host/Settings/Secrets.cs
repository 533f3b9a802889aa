using System.Text;
using PresenceTracker.Configuration;
using PresenceTracker.Protocol.Membership;

namespace PresenceTracker.Host.Settings;

/// <summary>Validates the format of secrets, at startup and when their files are reloaded.</summary>
internal static class Secrets
{
    public const string WebhookFormat = "24 to 64 bytes in base64, such as the output of openssl rand -base64 32";

    /// <returns>A description of the expected format; null if the secret is valid. Never contains the secret.</returns>
    public static string? FindFormatError(HostOption option, string secret)
    {
        if (option == HostOption.WebhookSecret || option == HostOption.PreviousWebhookSecret)
        {
            return WebhookKeyOf(secret) is null ? WebhookFormat : null;
        }

        if (PlainText.IsPlaceholder(secret))
            return PlainText.InPlaceOfPlaceholder;

        // The replacement character comes from a file in another encoding.
        if (secret.Contains('\uFFFD', StringComparison.Ordinal))
            return "text in UTF-8";

        if (option == HostOption.Token || option == HostOption.PreviousToken)
        {
            return Encoding.UTF8.GetByteCount(secret) is >= SharedToken.BytesMin and <= SharedToken.BytesMax
                ? null
                : $"text of {SharedToken.BytesMin} to {SharedToken.BytesMax} bytes of UTF-8";
        }

        return secret.Any(char.IsControl) ? "a single line of text" : null;
    }

    /// <returns>Null if the secret is null or invalid.</returns>
    public static byte[]? WebhookKeyOf(string? secret)
    {
        const string Prefix = "whsec_";
        var text = secret?.StartsWith(Prefix, StringComparison.Ordinal) == true ? secret[Prefix.Length..] : secret;
        var key = new byte[64];
        return text is not null && Convert.TryFromBase64String(text, key, out var length) && length >= 24 ? key[..length] : null;
    }
}
