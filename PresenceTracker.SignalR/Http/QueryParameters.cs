namespace PresenceTracker.SignalR.Http;

/// <summary>Validates query parameters. Endpoints bind them as text, so that an error can name the value and what is allowed.</summary>
internal static class QueryParameters
{
    public static bool IsSet(string? value, string name) =>
        value is not null && (bool.TryParse(value, out var isSet) ? isSet : throw Invalid(name, value, "true or false"));

    /// <summary>An empty value is usually an unset variable, and must not count as a missing parameter.</summary>
    public static void CheckNotEmpty(string? value, string name)
    {
        if (value is "")
            throw Invalid(name, "empty", "at least one character, or no parameter");
    }

    public static LimitExceededException Invalid(string name, string value, string allowed) =>
        new(name, value, allowed, $"the parameter {name}");
}
