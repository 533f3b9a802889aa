using System.Buffers;
using System.Collections.Frozen;
using System.Text;

namespace PresenceTracker.Views.Search;

/// <summary>Replaces single characters of a text in one pass.</summary>
internal sealed class Replacements
{
    private readonly FrozenDictionary<Rune, string> _byCharacter;
    private readonly SearchValues<char> _firstCodeUnits;

    /// <param name="groups">Each has the replacement, which can be empty, a colon, and the characters that it replaces.</param>
    public Replacements(params IEnumerable<string> groups)
    {
        _byCharacter = groups
            .Select(group => group.Split(':'))
            .SelectMany(parts => parts[1].EnumerateRunes().Select(character => KeyValuePair.Create(character, parts[0])))
            .ToFrozenDictionary();
        _firstCodeUnits = SearchValues.Create([.. _byCharacter.Keys.Select(character => character.ToString()[0])]);
    }

    public string ApplyTo(string text)
    {
        if (!text.AsSpan().ContainsAny(_firstCodeUnits))
            return text;

        var replaced = new StringBuilder(text.Length);
        Span<char> unchanged = stackalloc char[2];
        foreach (var character in text.EnumerateRunes())
            replaced.Append(
                _byCharacter.TryGetValue(character, out var replacement) ? replacement : unchanged[..character.EncodeToUtf16(unchanged)]
            );
        return replaced.ToString();
    }
}
