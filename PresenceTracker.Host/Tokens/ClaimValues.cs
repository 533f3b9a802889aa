using PresenceTracker.Configuration;

namespace PresenceTracker.Host.Tokens;

/// <summary>The values that an option allows for a claim, such as the issuer.</summary>
/// <param name="Items">Never empty.</param>
/// <param name="Accepted">The items and the option's whole text, because a single value can contain a comma: <c>Example, Inc.</c></param>
internal sealed record ClaimValues(string[] Items, string[] Accepted)
{
    public const string Format = "a value, or several separated by commas";

    /// <returns>Null if the list is empty, or is written in a form that would match no token.</returns>
    public static ClaimValues? Parse(string text)
    {
        var items = ItemsOf(text);
        return items.Length == 0 || text is ['[', .., ']'] || items.Any(HasSeveralUrls) ? null : new(items, [.. items.Union([text])]);
    }

    /// <summary>Splits a list, and removes the quotes around it or around its items.</summary>
    public static string[] ItemsOf(string text) => [.. PlainText.Items(Unquoted(text.TrimStart('\uFEFF'))).Select(Unquoted).Distinct()];

    public override string ToString() => string.Join(" or ", Items.Select(item => $"'{item}'"));

    private static bool HasSeveralUrls(string item) =>
        item.Split(' ', '\t', '|').Count(word => word.Contains("://", StringComparison.Ordinal)) > 1;

    private static string Unquoted(string text) =>
        text is ['"', .. { Length: > 0 } inner, '"'] && !inner.Contains('"', StringComparison.Ordinal) ? inner : PlainText.Unquoted(text);
}
