using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace PresenceTracker.Diagnostics;

/// <summary>
/// Describes the failure of an outgoing connection without its secrets, for logs and health checks. Libraries repeat URLs and connection
/// strings in their messages. For example, .NET names a proxy together with its password.
/// </summary>
internal static partial class FailureText
{
    private const string Hidden = "(hidden)";

    /// <summary>Returns the message that names the cause, as one line.</summary>
    /// <param name="secrets">Further texts to hide, which a server might repeat in its response.</param>
    public static string Of(Exception failure, params IEnumerable<string?> secrets)
    {
        // For a socket error, the outer message includes the address, which may be that of a proxy. Otherwise it names no cause.
        var cause = failure is HttpRequestException { InnerException: not SocketException } ? failure.GetBaseException() : failure;
        return Of(cause.Message, secrets);
    }

    /// <summary>Returns the message as one line.</summary>
    /// <param name="secrets">Further texts to hide, which a server might repeat in its response.</param>
    public static string Of(string message, params IEnumerable<string?> secrets) =>
        LogText.Escape(Redact(message, secrets).ReplaceLineEndings(" "));

    /// <summary>Returns an exception to log with its stack trace: the same one, or a redacted copy if its text has a secret.</summary>
    public static Exception WithoutSecrets(Exception failure)
    {
        var details = failure.ToString();
        var redacted = Redact(details, secrets: []);
        return redacted == details ? failure : new RedactedException(redacted);
    }

    private static string Redact(string text, IEnumerable<string?> secrets)
    {
        foreach (var secret in secrets.Where(secret => !string.IsNullOrEmpty(secret)))
            text = text.Replace(secret!, Hidden, StringComparison.Ordinal);
        text = UserInfo().Replace(text, $"://{Hidden}@");
        text = Query().Replace(text, $"$1{Hidden}");
        return SecretSetting().Replace(text, $"$1{Hidden}");
    }

    // A password can contain any character, so these two patterns hide as much of the line as could belong to it.
    // A URL such as https://db.example:5432/chat that ends at a space has no password, so a later email address is not part of it.
    [GeneratedRegex(@"://(?![\w-]+(?:\.[\w-]+)+(?::\d+)?(?:/[^\s@]*|[.,:;'"")]*)\s)(?:(?!://).)*@")]
    private static partial Regex UserInfo();

    [GeneratedRegex(@"((?:password|pwd|secret|token|key) *= *).+", RegexOptions.IgnoreCase)]
    private static partial Regex SecretSetting();

    [GeneratedRegex(@"(://[^\s?]*\?)\S+")]
    private static partial Regex Query();

    private sealed class RedactedException(string details) : Exception(details);
}
