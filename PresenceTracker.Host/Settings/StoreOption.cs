using System.Text.RegularExpressions;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host.Settings;

/// <summary>Chooses the provider for the value of <c>--store</c>. No error repeats the value, which can contain a password.</summary>
internal static partial class StoreOption
{
    /// <summary>The value that keeps bans and last-seen times only in memory.</summary>
    public const string None = "none";

    private const string Expected =
        "a URL that starts with postgres://, or a file such as presence.db. For a file with another kind of name, write sqlite:NAME. "
        + $"For no store, write {None}";

    public static bool IsNone(string? value) =>
        value is not null && StoreSetting.Unwrap(PlainText.Unquoted(value)).Equals(None, StringComparison.OrdinalIgnoreCase);

    /// <returns>Null if the option is not set, is <see cref="None"/> or is invalid.</returns>
    public static ITrackerStore? Read(string? value, List<string> errors)
    {
        if (value is null || IsNone(value))
            return null;

        var text = StoreSetting.Unwrap(PlainText.Unquoted(value));
        try
        {
            if (PlainText.IsPlaceholder(text))
                errors.Add($"{HostOption.Store.Spellings}: expected {PlainText.InPlaceOfPlaceholder}");
            else if (PostgreSql().IsMatch(text))
                return new PostgreSqlTrackerStore(text);
            else if (Sqlite().IsMatch(text) || (StoreSetting.IsPlainPath(text) && !OtherDatabase().IsMatch(text)))
                return new SqliteTrackerStore(text);
            else if (StoreSetting.FindMistake(text) is { } mistake)
                errors.Add($"{HostOption.Store.Spellings}: {mistake}. Expected {Expected}");
            else
                errors.Add($"{HostOption.Store.Spellings}: expected {Expected}");
        }
        catch (ArgumentException error)
        {
            errors.Add($"{HostOption.Store.Spellings}: {error.Message}");
        }

        return null;
    }

    [GeneratedRegex(
        @"^(jdbc:)?postgres(ql)?(\+\w+)?:|(^|[;\s])(host|hostaddr|server|database|dbname)\s*=|^(user|username|service)\s*=",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex PostgreSql();

    [GeneratedRegex(@"^(sqlite:|file:|:memory:)|(^|;)\s*(data ?source|filename)\s*=", RegexOptions.IgnoreCase)]
    private static partial Regex Sqlite();

    // These must not become the name of a new file: another scheme, host:port, or the name of a provider.
    [GeneratedRegex(@"^[\w+.@-]{2,}:|^(postgres(ql)?|sqlite|off|false|on|true)$", RegexOptions.IgnoreCase)]
    private static partial Regex OtherDatabase();
}
