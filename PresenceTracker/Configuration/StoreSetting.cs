using System.Text.RegularExpressions;

namespace PresenceTracker.Configuration;

/// <summary>
/// Classifies the text that names a store (a file path or a connection string) for the Host and the SQLite and PostgreSQL stores. File
/// names appear in errors and in folder listings, so text that could contain a password must never become one.
/// </summary>
internal static partial class StoreSetting
{
    // The first pattern that matches explains the text.
    private static readonly (string Pattern, string Explanation)[] Mistakes =
    [
        (@"[\0\uFFFD]", "it is not text in UTF-8"),
        (@"^(\$[\w{(]|%\w+%|\{\{|#\{|<|@Microsoft\.|arn:)", "it looks like a variable or reference that was not replaced by its value"),
        ("""^["']?[{[]""", "it looks like JSON, such as a cloud secret; build a connection string from its fields"),
        (@"(^|\s)psql\s", "it is a psql command; remove the command and its options"),
        (
            @"^((export|set)\s+\w+|[A-Z]+_[A-Z_\d]+|PG[A-Z]+)\s*=",
            "it starts with the name of a variable; remove the name and the equals sign"
        ),
        (@"[\r\n]", "it has more than one line"),
        ("""^["']""", "its opening quote has no matching quote at the end"),
        (@"(?i)^(?!(jdbc:)?postgres).+postgres(ql)?://", "it has text before postgres://"),
        ("^(?=.*[A-Z])(?=.*[a-z])[A-Za-z0-9+/]{32,}={0,2}$", "it looks like base64; decode it"),
    ];

    /// <summary>Removes the quotes and the command <c>psql</c> that are often copied with a connection string.</summary>
    public static string Unwrap(string text)
    {
        text = text.Trim();

        // A store whose file has quotes in its name keeps its data.
        if (File.Exists(text))
            return text;

        text = Unquote(text);
        return PsqlCommand().Match(text) is { Success: true } psql ? Unquote(psql.Groups["argument"].Value) : text;
    }

    /// <summary>Whether the text resembles a server's address or a password setting, or has a control character.</summary>
    public static bool MayHaveCredentials(string text) => Credentials().IsMatch(text);

    /// <summary>Whether the text is a path and can be nothing else.</summary>
    public static bool IsPlainPath(string text) =>
        !MayHaveCredentials(text)
        && (PlainPath().IsMatch(text) || File.Exists(text) || (text.Length > 0 && Directory.Exists(Path.GetDirectoryName(text))));

    /// <summary>Guesses why text that is not a valid setting was given. The result does not repeat the text.</summary>
    /// <returns>Null if the text resembles no common mistake.</returns>
    public static string? FindMistake(string text) =>
        Mistakes
            .Where(mistake => Regex.IsMatch(text, mistake.Pattern, RegexOptions.CultureInvariant))
            .Select(mistake => mistake.Explanation)
            .FirstOrDefault();

    private static string Unquote(string text) =>
        text is ['"', .., '"'] or ['\'', .., '\''] or ['`', .., '`'] or ['“', .., '”'] or ['‘', .., '’'] ? text[1..^1].Trim() : text;

    [GeneratedRegex("""^(\$\s+)?psql\s+(-d\s+|--dbname[=\s]+)?(?<argument>'[^']*'|"[^"]*"|postgres(ql)?://\S*)$""")]
    private static partial Regex PsqlCommand();

    // Matches a URL, user:password@ (but not a drive letter such as C:\), a JSON member, a password setting, or a control character.
    [GeneratedRegex("""://|^[^:]*(:[/\\][^:]*)*:[^/\\].*@|"\s*:|(password|pwd)\W{0,2}[=:]|\p{Cc}""", RegexOptions.IgnoreCase)]
    private static partial Regex Credentials();

    // A start that only paths have, the extension of a data file, or a name such as "presence" or "my-store". Any other word could be a
    // password, a host or what a template left behind.
    [GeneratedRegex(
        @"^(\.{0,2}|[a-z]:)[/\\]|\.(db3?|s3db|sl3|sqlite3?|dat|data|database|bin|store)$"
            + @"|^([a-z]+[_-])?(presence|store)([_-]?store)?[_-]?\d{0,2}$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex PlainPath();
}
