namespace PresenceTracker.SignalR.Configuration;

/// <summary>An exact name, or a prefix that ends in <c>*</c>. <c>{sub}</c> stands for the user id.</summary>
internal static class TopicPattern
{
    private const string UserPlaceholder = "{sub}";

    public static bool IsValid(string? pattern) => pattern is { Length: > 0 } && !pattern.AsSpan(..^1).Contains('*');

    /// <exception cref="FormatException">The pattern is empty, or has a <c>*</c> before its end.</exception>
    public static string Checked(string? pattern) =>
        IsValid(pattern)
            ? pattern!
            : throw new FormatException($"Invalid pattern '{pattern}'. Expected a name, or a prefix that ends in *.");

    /// <param name="user">Null for an anonymous caller, for whom no pattern with <c>{sub}</c> matches.</param>
    public static bool Matches(string pattern, string name, string? user)
    {
        if (user is null && pattern.Contains(UserPlaceholder, StringComparison.Ordinal))
            return false;

        // The wildcard is found before the user id is inserted, so a * in the id is literal.
        return pattern.EndsWith('*')
            ? name.StartsWith(pattern[..^1].Replace(UserPlaceholder, user, StringComparison.Ordinal), StringComparison.Ordinal)
            : name == pattern.Replace(UserPlaceholder, user, StringComparison.Ordinal);
    }
}
