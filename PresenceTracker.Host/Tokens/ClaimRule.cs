using System.Text.Json;
using System.Text.RegularExpressions;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host.Tokens;

/// <summary>One rule of <c>--jwt-required-claims</c>.</summary>
/// <param name="Value">Null if the claim only has to be present.</param>
internal sealed partial record ClaimRule(string Name, string? Value, bool IsNegated)
{
    public const string Format = "NAME, NAME=VALUE or NAME!=VALUE, separated by commas. Quote a value that has spaces or symbols";

    /// <summary>Describes a token that fails this rule.</summary>
    public string Violation =>
        Value is null ? $"The token has no {Name} claim" : $"The token's {Name} claim must {(IsNegated ? "not be" : "be")} '{Value}'";

    // A negated rule ignores case, because a wrong case would silently admit the tokens that it should reject.
    private StringComparer Comparer => IsNegated ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;

    /// <returns>Null if the text is not exactly one rule.</returns>
    public static ClaimRule? Parse(string text) =>
        Syntax().Match(text) is { Success: true, Groups: var parts }
            ? new(parts["name"].Value, parts["value"].Success ? parts["value"].Value : null, parts["not"].Success)
            : null;

    public bool IsMetBy(JsonElement claims) => Find(claims, Name, Comparer).Any(Matches) != IsNegated;

    // A dot can select a member or be part of a name, as in https://app.example/roles.
    public static IEnumerable<JsonElement> Find(JsonElement parent, string path, StringComparer comparer) =>
        parent.ValueKind != JsonValueKind.Object
            ? []
            : parent
                .EnumerateObject()
                .SelectMany(member =>
                    comparer.Equals(member.Name, path) ? [member.Value]
                    : path.Length > member.Name.Length && comparer.Equals(path[..(member.Name.Length + 1)], $"{member.Name}.")
                        ? Find(member.Value, path[(member.Name.Length + 1)..], comparer)
                    : []
                );

    private bool Matches(JsonElement claim) =>
        claim.ValueKind switch
        {
            JsonValueKind.Array => claim.EnumerateArray().Any(Matches),
            _ when Value is null => claim.ValueKind != JsonValueKind.False && $"{claim}" != "",
            JsonValueKind.True or JsonValueKind.False => PlainText.Flag(Value) == claim.GetBoolean(),

            // OAuth separates scopes with spaces.
            _ when Comparer.Equals(Name, "scp") || Comparer.Equals(Name, "scope") => !Value
                .Split(' ')
                .Except($"{claim}".Split(' '), Comparer)
                .Any(),
            _ => Comparer.Equals($"{claim}", Value),
        };

    // Strict, because a misread value in a negated rule would match no token, and so reject none.
    [GeneratedRegex("""^(?<name>\w[\w.:/@#-]*)(\s*(?<not>!)?=\s*((?<value>[\w.:/@+-]+)|"(?<value>[^"]+)"|'(?<value>[^']+)'))?$""")]
    private static partial Regex Syntax();
}
