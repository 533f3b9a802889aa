using System.Data.Common;
using System.Text.RegularExpressions;
using Npgsql;
using PresenceTracker.Configuration;

namespace PresenceTracker.PostgreSql;

/// <summary>
/// Reads a URL, libpq's keywords or Npgsql's keywords. No error repeats a value, because a misplaced character can move part of a password
/// into it. For the same reason, an unknown keyword is not named in an error if it may follow a password (<c>followsPassword</c>).
/// </summary>
internal static partial class PostgreSqlConnectionString
{
    /// <exception cref="ArgumentException">The text is invalid.</exception>
    public static NpgsqlConnectionStringBuilder Parse(string text)
    {
        text = StoreSetting.Unwrap(text);
        try
        {
            if (text.AsSpan().ContainsAny('\0', '\uFFFD'))
                throw new FormatException("it is not text in UTF-8");

            return Url().Match(text) is { Success: true } url ? ReadUrl(url)
                : !NpgsqlHost().IsMatch(text) && LibpqKeywords().Match(text) is { Success: true } keywords ? ReadLibpqKeywords(keywords)
                : ReadNpgsqlKeywords(text);
        }
        catch (FormatException error)
        {
            var mistake = FirstKeyword().IsMatch(text) ? null : StoreSetting.FindMistake(text);
            throw new ArgumentException(
                $"Invalid PostgreSQL connection string: {mistake ?? error.Message}. "
                    + "Expected postgres://USER:PASSWORD@HOST/DATABASE or Host=HOST;Database=DATABASE;Username=USER;Password=PASSWORD."
            );
        }
    }

    private static NpgsqlConnectionStringBuilder ReadUrl(Match url)
    {
        if (url.Groups["database"].ValueSpan.Contains('@'))
            throw new FormatException("special characters in the password must be percent-encoded");

        var parameters = new PostgreSqlParameters(isLibpq: true);
        foreach (var part in (string[])["user", "password", "database"])
            parameters.Set(part, Uri.UnescapeDataString(url.Groups[part].Value));

        // The port is split off first, because the folder of a socket can contain an encoded colon.
        var hosts = Array.ConvertAll(url.Groups["hosts"].Value.Split(','), host => HostAndPort().Match(host).Groups);
        foreach (var part in (string[])["host", "port"])
            parameters.Set(part, string.Join(',', hosts.Select(host => Uri.UnescapeDataString(host[part].Value))));

        // For JDBC, ssl=true verifies the certificate unless sslmode is given. For libpq, it means sslmode=require.
        var query = url.Groups["query"].Value.Split('&', StringSplitOptions.RemoveEmptyEntries).ToList();
        if (url.Groups["jdbc"].Success && query.RemoveAll(parameter => parameter == "ssl=true") > 0)
            query.Insert(0, "sslmode=verify-full");

        var followsPassword = url.Groups["query"].ValueSpan.Contains('@');
        foreach (var parameter in query)
        {
            if (parameter.Split('=', 2) is not [var name, var value] || name.Contains('@', StringComparison.Ordinal))
                throw new FormatException("a parameter has no value, or special characters in the password are not percent-encoded");

            parameters.Set(Uri.UnescapeDataString(name), Uri.UnescapeDataString(value), followsPassword);
            followsPassword |= name.EndsWith("password", StringComparison.OrdinalIgnoreCase);
        }

        return parameters.ToSettings();
    }

    private static NpgsqlConnectionStringBuilder ReadLibpqKeywords(Match keywords)
    {
        var parameters = new PostgreSqlParameters(isLibpq: true);
        foreach (var (name, value) in keywords.Groups["name"].Captures.Zip(keywords.Groups["value"].Captures))
            parameters.Set(name.Value, PostgreSqlParameters.Unescape(value.Value), parameters.HasPassword);
        return parameters.ToSettings();
    }

    private static NpgsqlConnectionStringBuilder ReadNpgsqlKeywords(string text)
    {
        DbConnectionStringBuilder pairs;
        try
        {
            pairs = new DbConnectionStringBuilder { ConnectionString = text };
        }
        catch (ArgumentException)
        {
            throw new FormatException("it is neither a URL nor a list of keywords and values");
        }

        // A user who spells this keyword as libpq does expects libpq's checks of the certificate.
        var parameters = new PostgreSqlParameters(isLibpq: pairs.ContainsKey("sslrootcert"));
        foreach (string name in pairs.Keys)
            parameters.Set(name, (string)pairs[name], parameters.HasPassword);
        return parameters.ToSettings();
    }

    [GeneratedRegex(
        @"^(?<jdbc>jdbc:)?postgres(ql)?(\+\w+)?://((?<user>[^:/?]*)(:(?<password>[^/?]*))?@)?(?<hosts>[^/?@\n]*)"
            + @"(/(?<database>[^?\n]*))?(\?(?<query>.*))?$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex Url();

    [GeneratedRegex(@"^(?<host>\[.*\]|[^:]*):(?<port>\d*)$|^(?<host>.*)$")]
    private static partial Regex HostAndPort();

    [GeneratedRegex(@"^(?>(?<name>\w+)\s*=\s*('(?<value>([^'\\]|\\.)*)'|(?!')(?<value>(?>\\.|\S)+))(\s+|$))+$")]
    private static partial Regex LibpqKeywords();

    // A semicolon can be part of a value for libpq. Next to the host, it separates Npgsql's keywords.
    [GeneratedRegex(@"^(host|server)\s*=[^=]*;|;\s*(host|server)\s*=", RegexOptions.IgnoreCase)]
    private static partial Regex NpgsqlHost();

    [GeneratedRegex(@"^([a-z_]+|Host|Server)\s*=")]
    private static partial Regex FirstKeyword();
}
