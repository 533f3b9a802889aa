namespace PresenceTracker.Views.Search;

/// <summary>Finds out whether each word of a search text begins a word of its own in a name. In Mark Adams, "mark m" does not.</summary>
internal sealed class SeparateWords(byte[][] beginnings)
{
    // Two search words compete for a name's word only if one begins the other. A name therefore needs, for each search word, as many words
    // that start with it as the text has. That is also sufficient (Hall's marriage theorem).
    private readonly (byte[] Beginning, int Count)[] _needs = Array.ConvertAll(beginnings, beginning =>
        (beginning, beginnings.Count(other => other.AsSpan().StartsWith(beginning)))
    );

    /// <summary>Whether one word of a name can match two of these search words.</summary>
    public bool CanShareWord => _needs.Any(need => need.Count > 1);

    /// <param name="words">The result of <see cref="Words.OfName"/>.</param>
    public bool AreIn(List<ReadOnlyMemory<byte>> words)
    {
        var separate = words.FindAll(word => !IsFirstPart(word, words));
        return _needs.All(need => separate.Count(word => word.Span.StartsWith(need.Beginning)) >= need.Count);
    }

    // The name mark.adams has the words mark, adams and markadams. The first and the last begin at the same letter, so only one counts.
    private static bool IsFirstPart(ReadOnlyMemory<byte> word, List<ReadOnlyMemory<byte>> words)
    {
        // An encoded word starts with a type tag, and ends with a terminator.
        var unterminated = word[..^1];
        var continuations = words.Where(other => other.Span.StartsWith(unterminated.Span)).Select(other => other[unterminated.Length..]);
        return continuations.Any(rest => words.Exists(other => other.Span[1..].SequenceEqual(rest.Span)));
    }
}
