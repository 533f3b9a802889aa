using System.Text.RegularExpressions;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host;

/// <summary>Chooses the provider for the value of <c>--store</c>. No error repeats the value, which can contain a password.</summary>
internal static partial class StoreOption
{
    /// <returns>Null if the option is not set or is invalid.</returns>
    public static ITrackerStore? Read(string? value, List<string> errors)
    {
        if (value is null)
            return null;

        var text = PlainText.Unquoted(value);
        try
        {
            if (PlainText.IsPlaceholder(text))
                errors.Add($"{HostOption.Store.Spellings}: expected {PlainText.InPlaceOfPlaceholder}");
            else if (PostgreSql().IsMatch(text))
                return new PostgreSqlTrackerStore(text);
            else if (OtherDatabase().IsMatch(text))
                errors.Add($"{HostOption.Store.Spellings}: expected a file such as presence.db, or a URL that starts with postgres://");
            else
                return new SqliteTrackerStore(text);
        }
        catch (ArgumentException error)
        {
            errors.Add($"{HostOption.Store.Spellings}: {error.Message}");
        }

        return null;
    }

    [GeneratedRegex(@"^(jdbc:)?postgres(ql)?(\+\w+)?:|(^|[;\s])(host|server|database|dbname)\s*=", RegexOptions.IgnoreCase)]
    private static partial Regex PostgreSql();

    // These must not become the name of a new file: another scheme, host:port, or the name of a provider.
    [GeneratedRegex(@"^(?!sqlite:|file:)[\w+.@-]{2,}:|^(postgres(ql)?|sqlite|none|off|false|on|true)$", RegexOptions.IgnoreCase)]
    private static partial Regex OtherDatabase();
}
