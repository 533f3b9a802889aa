using System.Data.Common;
using System.Text.RegularExpressions;
using Npgsql;

namespace PresenceTracker.PostgreSql;

/// <summary>
/// Reads a URL, libpq's keywords or Npgsql's keywords. No error repeats a value, because a misplaced character can move part of a password
/// into it.
/// </summary>
internal static partial class PostgreSqlConnectionString
{
    // The parameters of libpq whose names in Npgsql differ by more than case and underscores.
    private static readonly Dictionary<string, string> NpgsqlNames = new(StringComparer.OrdinalIgnoreCase)
    {
        ["dbname"] = "Database",
        ["user"] = "Username",
        ["connect_timeout"] = "Timeout",
        ["sslcert"] = "SslCertificate",
        ["sslrootcert"] = "RootCertificate",
        ["gssencmode"] = "GssEncryptionMode",
        ["target_session_attrs"] = "TargetSessionAttributes",
    };

    public static NpgsqlConnectionStringBuilder Parse(string text)
    {
        text = text.Trim();

        // By default, Npgsql prints an error on machines without Kerberos libraries, such as .NET's container images.
        var settings = new NpgsqlConnectionStringBuilder { GssEncryptionMode = GssEncryptionMode.Disable };
        if (Url().Match(text) is { Success: true } url)
            ReadUrl(url, settings);
        else if (LibpqKeywords().Match(text) is { Success: true } keywords)
            ReadLibpqKeywords(keywords, settings);
        else
            ReadNpgsqlKeywords(text, settings);

        // These three appear in the errors of Npgsql and of the server.
        if (!Hosts().IsMatch(settings.Host ?? ""))
            throw Invalid("the host or port is missing or invalid");
        if ($"{settings.Database}{settings.Username}".Contains('=', StringComparison.Ordinal))
            throw Invalid("a separator is missing after the database or the user");

        return settings;
    }

    private static void ReadUrl(Match url, NpgsqlConnectionStringBuilder settings)
    {
        if (url.Groups["database"].ValueSpan.Contains('@'))
            throw Invalid("special characters in the password must be percent-encoded");

        foreach (var part in ((string[])["user", "password", "host", "database"]).Where(part => url.Groups[part].Length > 0))
            Set(settings, part, Uri.UnescapeDataString(url.Groups[part].Value));
        foreach (var parameter in url.Groups["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries))
        {
            if (parameter.Split('=', 2) is not [var name, var value] || name.Contains('@', StringComparison.Ordinal))
                throw Invalid("a parameter has no value, or special characters in the password are not percent-encoded");

            Set(settings, Uri.UnescapeDataString(name), Uri.UnescapeDataString(value), url.Groups["query"].ValueSpan.Contains('@'));
        }
    }

    private static void ReadLibpqKeywords(Match keywords, NpgsqlConnectionStringBuilder settings)
    {
        var followsPassword = false;
        foreach (var (name, value) in keywords.Groups["name"].Captures.Zip(keywords.Groups["value"].Captures))
        {
            Set(settings, name.Value, Escaped().Replace(value.Value, "$1"), followsPassword);
            followsPassword = settings.Password is not null;
        }
    }

    private static void ReadNpgsqlKeywords(string text, NpgsqlConnectionStringBuilder settings)
    {
        DbConnectionStringBuilder pairs;
        try
        {
            pairs = new DbConnectionStringBuilder { ConnectionString = text };
        }
        catch (ArgumentException)
        {
            throw Invalid("it is neither a URL nor a list of keywords and values");
        }

        foreach (string name in pairs.Keys)
            Set(settings, name, (string)pairs[name], followsPassword: settings.Password is not null);
    }

    /// <param name="followsPassword">Whether an unknown name could be the rest of a password that lacks quotes.</param>
    private static void Set(NpgsqlConnectionStringBuilder settings, string name, string value, bool followsPassword = false)
    {
        var keyword = NpgsqlNames.GetValueOrDefault(name) ?? name.Replace("_", "", StringComparison.Ordinal);
        if (!settings.ContainsKey(keyword))
        {
            throw Invalid(
                followsPassword ? "a keyword after the password is unknown, or the password needs quotes or percent-encoding"
                : Name().IsMatch(name) ? $"the keyword '{name}' is unknown"
                : "a keyword is unknown"
            );
        }

        try
        {
            var isSslMode = keyword.Replace(" ", "", StringComparison.Ordinal).Equals("sslmode", StringComparison.OrdinalIgnoreCase);
            settings[keyword] = isSslMode ? value.Replace("-", "", StringComparison.Ordinal) : value;
        }
        catch (ArgumentException)
        {
            throw Invalid($"the value of '{name}' is invalid");
        }
    }

    private static ArgumentException Invalid(string cause) =>
        new(
            $"Invalid PostgreSQL connection string: {cause}. "
                + "Expected postgres://USER:PASSWORD@HOST/DATABASE or Host=HOST;Database=DATABASE;Username=USER;Password=PASSWORD."
        );

    [GeneratedRegex(
        @"^(jdbc:)?postgres(ql)?(\+\w+)?://((?<user>[^:/?]*)(:(?<password>[^/?]*))?@)?(?<host>[^/?@]*)"
            + @"(/(?<database>[^?\n]*))?(\?(?<query>.*))?$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex Url();

    [GeneratedRegex(@"^(?>(?<name>\w+)\s*=\s*('(?<value>([^'\\]|\\.)*)'|(?<value>[^\s;']+))(\s+|$))+$")]
    private static partial Regex LibpqKeywords();

    // Names, IP addresses or socket folders, each with an optional port.
    [GeneratedRegex(@"^(?>\s*(\[[\w:.%]+\]|[\da-f]*:[\da-f]*:[\da-f:.]*|/[^,=]+|[\w.-]+)(:\d{1,5})?\s*(,|$))+$", RegexOptions.IgnoreCase)]
    private static partial Regex Hosts();

    [GeneratedRegex(@"^[\w ]{1,40}$")]
    private static partial Regex Name();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escaped();
}
