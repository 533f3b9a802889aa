using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using PresenceTracker.Configuration;

namespace PresenceTracker.Sqlite;

/// <summary>Reads a path, a URL or a keyword connection string. No error repeats the text, which could contain a password.</summary>
internal static partial class SqliteConnectionString
{
    public static SqliteConnectionStringBuilder Parse(string text)
    {
        text = StoreSetting.Unwrap(text);
        SqliteConnectionStringBuilder settings;
        try
        {
            settings = Keyword().IsMatch(text) ? new(text) : new() { DataSource = text };
        }
        catch (Exception error) when (error is ArgumentException or FormatException or OverflowException)
        {
            throw Invalid(StoreSetting.FindMistake(text) ?? "it has an unknown keyword or an invalid value");
        }

        var path = settings.DataSource;
        if (Url().Match(path) is { Success: true } url)
        {
            path = path.Contains('?', StringComparison.Ordinal)
                ? throw Invalid("a URL cannot have parameters")
                : Uri.UnescapeDataString(url.Groups["path"].Value);
        }

        if (path == text && !StoreSetting.IsPlainPath(text) && StoreSetting.FindMistake(text) is { } mistake)
            throw Invalid(mistake);
        if (path.Contains('\uFFFD', StringComparison.Ordinal) && !File.Exists(path))
            throw Invalid("it is not text in UTF-8");
        if (StoreSetting.MayHaveCredentials(path))
            throw Invalid("it is not the path of a file");
        if (path is "" or ":memory:" || settings.Mode is SqliteOpenMode.Memory or SqliteOpenMode.ReadOnly)
            throw Invalid("the store needs a file that it can write to");
        if (settings.Password.Length > 0)
            throw Invalid("encrypted files are not supported");

        settings.DataSource = RelativePaths.Resolve(path);
        CheckNoOtherFile(settings.DataSource, inWorkingDirectory: Path.GetFullPath(path));
        return settings;
    }

    /// <summary>In a Windows service, a relative path could mean two files. An empty store must not hide the other one.</summary>
    public static void CheckNoOtherFile(string path, string inWorkingDirectory)
    {
        if (path != inWorkingDirectory && File.Exists(inWorkingDirectory))
        {
            throw new ArgumentException(
                $"The store {inWorkingDirectory} is in the Windows folder, but its relative path means {path}. "
                    + "Move the file there together with its -wal and -shm files, or use an absolute path."
            );
        }
    }

    private static ArgumentException Invalid(string cause) =>
        new($"Invalid SQLite connection string: {cause}. Expected presence.db, sqlite:presence.db or Data Source=presence.db.");

    [GeneratedRegex(@"^[\w ]+=")]
    private static partial Regex Keyword();

    [GeneratedRegex("^(sqlite|file):(//(/(?=[a-z]:))?)?(?<path>.*)$", RegexOptions.IgnoreCase)]
    private static partial Regex Url();
}
