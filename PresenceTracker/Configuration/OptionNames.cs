namespace PresenceTracker.Configuration;

/// <summary>
/// Looks up options by any spelling. <c>ApiKey</c>, <c>api-key</c> and <c>API_KEY</c> are one option, and so are <c>discovery.dns</c>,
/// <c>discovery:dns</c> and <c>discovery-dns</c>.
/// </summary>
internal sealed class OptionNames(IEnumerable<string> names)
{
    private readonly Dictionary<string, string> _byLetters = names.ToDictionary(Spelling.Letters, StringComparer.Ordinal);

    // Shortest first, so that --port suggests --node-port and not --node-public-port. Options in sections have too many common words.
    private readonly List<(string Words, string Name)> _byWords =
    [
        .. from name in names where !name.Contains('.', StringComparison.Ordinal) orderby name.Length select (WordsOf(name), name),
    ];

    // Nested options by their last name, such as fan-out for gossip.fan-out. Single words are left out, because they are ambiguous.
    private readonly ILookup<string, string> _withoutSection = names
        .Where(name => name.LastIndexOf('.') is > 0 and var dot && name.IndexOf('-', dot) > 0)
        .ToLookup(name => Spelling.Letters(name[name.LastIndexOf('.')..]), StringComparer.Ordinal);

    /// <returns>The canonical name; null if there is no such option.</returns>
    public string? Find(string spelling) => _byLetters.GetValueOrDefault(Spelling.Letters(spelling));

    /// <inheritdoc cref="Spelling.Nearest"/>
    public string? Nearest(string spelling, int editsMax = int.MaxValue) =>
        Spelling.Nearest(spelling, _byLetters.Select(known => (known.Key, known.Value)), editsMax);

    /// <summary>
    /// Returns the option that was probably intended, for names that may also belong to other programs, such as environment variables. The
    /// name has a few typos, lacks its section, is the first or last words of an option (<c>port</c>), or is truncated (<c>tls-cert</c>).
    /// </summary>
    public string? Intended(string spelling)
    {
        var (letters, words) = (Spelling.Letters(spelling), WordsOf(spelling));
        return Nearest(spelling, Math.Max(2, letters.Length / 5))
            ?? _withoutSection[letters].FirstOrDefault()
            ?? _byWords.Find(known => words.Length > 2 && HasAtEitherEnd(known.Words)).Name
            ?? _byLetters.FirstOrDefault(known => IsTruncated(known.Key)).Value;

        bool HasAtEitherEnd(string known) =>
            known.StartsWith(words, StringComparison.Ordinal) || known.EndsWith(words, StringComparison.Ordinal);

        bool IsTruncated(string known) => known.Length <= 2 * letters.Length && known.StartsWith(letters, StringComparison.Ordinal);
    }

    private static string WordsOf(string spelling) =>
        $"-{string.Concat(spelling.Select(letter => char.IsLetterOrDigit(letter) ? letter : '-')).Trim('-').ToLowerInvariant()}-";
}
