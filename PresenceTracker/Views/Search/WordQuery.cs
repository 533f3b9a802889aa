namespace PresenceTracker.Views.Search;

/// <summary>One way in which a search text can match a name. A search runs several, and lists the better matches first.</summary>
/// <param name="Beginnings">Each must begin one of the name's <see cref="Words"/>. Never empty.</param>
/// <param name="Name">The <see cref="SortValue"/> that the name must have; null for any.</param>
internal sealed record WordQuery(MatchKind Kind, byte[][] Beginnings, byte[]? Name = null)
{
    // Shorter words are initials, and "d a" must not find every Dave.
    private const int JoinedLengthMin = 4;

    /// <summary>
    /// The most rows of the index that the query examines. A search has one query for beginnings, up to two for the name, and up to five of
    /// the other kinds.
    /// </summary>
    public int CandidatesMax =>
        Kind switch
        {
            MatchKind.Name => 1_000,
            MatchKind.Beginnings => 50_000,
            _ => 5_000,
        };

    /// <summary>Whether the query only moves some matches of a later query to the front.</summary>
    public bool OnlyRanks => Kind < MatchKind.Beginnings;

    /// <returns>The queries from the best match to the worst; null if the text has no words.</returns>
    public static WordQuery[]? Of(string text, Collation collation)
    {
        var words = Words.Split(TypedText.TrimUnfinished(text));
        if (Words.Encode(words, collation) is not { Length: > 0 } beginnings)
            return null;

        // A name can end in what looks like an unfinished letter, or in a space.
        var allWords = AsWhole(Words.Encode(Words.Split(text), collation));
        var byCulture = Words.EncodeByCulture(words, collation);
        byte[][] withRepeats = [.. words.SelectMany(word => Words.EncodeByCulture([word], collation))];
        List<WordQuery> queries =
        [
            .. new[] { text, text.Trim() }
                .Distinct()
                .Select(name => new WordQuery(MatchKind.Name, allWords, SortValue.OfText(name, collation))),
        ];

        // The index has each word of a name once, so "john john" would match John Adams with whole words.
        if (withRepeats.Length == byCulture.Length)
            queries.Add(new(MatchKind.WholeWords, AsWhole(beginnings)));
        if (new SeparateWords(withRepeats).CanShareWord)
            queries.Add(new(MatchKind.SeparateWords, withRepeats));
        queries.Add(new(MatchKind.Beginnings, byCulture));
        if (!byCulture.SequenceEqual(beginnings, Words.ByContent))
            queries.Add(new(MatchKind.OtherSpelling, beginnings));

        // "dark knight" also finds darkknight, and "DarkKnight" finds Dark Knight. A symbol has no parts, and stays a word.
        var parts = words.SelectMany(word => WordParts.Split(word).Select(part => part.Text).DefaultIfEmpty(word)).ToList();
        var hasOptionalSpaces = words.SelectMany(WordParts.Split).All(part => part.HasOptionalSpace);
        var joined = string.Concat(parts);
        if (parts.Count > 1 && (hasOptionalSpaces || joined.Length >= JoinedLengthMin) && !words.Contains(joined))
            queries.Add(new(MatchKind.OtherSpacing, Words.Encode([joined], collation)));
        if (parts.Count > words.Count)
            queries.Add(
                new(MatchKind.OtherSpacing, [.. AsWhole(Words.Encode(parts[..^1], collation)), .. Words.Encode(parts[^1..], collation)])
            );
        return [.. queries.Where(query => query.Beginnings.Length > 0)];
    }

    public bool Equals(WordQuery? other) =>
        Kind == other?.Kind
        && Beginnings.AsSpan().SequenceEqual(other.Beginnings, Words.ByContent)
        && Name.AsSpan().SequenceEqual(other.Name);

    public override int GetHashCode() =>
        Beginnings.Aggregate((int)Kind, (hash, word) => HashCode.Combine(hash, Words.ByContent.GetHashCode(word)));

    private static byte[][] AsWhole(byte[][] words) => Array.ConvertAll(words, Words.Whole);
}

/// <summary>How a name matches a search text, from the best to the worst.</summary>
internal enum MatchKind
{
    /// <summary>The text is the whole name.</summary>
    Name,
    WholeWords,

    /// <summary>Each word of the text begins a different word. Only looked up if one word of a name could match two.</summary>
    SeparateWords,
    Beginnings,

    /// <summary>The text matches after folding, but not by the rules of the sort culture.</summary>
    OtherSpelling,

    /// <summary>The text matches once its words are joined, or split into their parts.</summary>
    OtherSpacing,
}
