namespace PresenceTracker.Configuration;

/// <summary>
/// A setting as defined in <c>reference.conf</c>, which is the single list of settings. A setting that is added there with its comment, and
/// read in <see cref="PresenceSettings"/>, is available in every configuration source and in <c>--help</c>. A test requires a line for it
/// in the manual.
/// </summary>
/// <param name="Key">The path under <c>presence</c>, for example <c>discovery.dns</c>.</param>
/// <param name="Default">The default value as written in the file, without quotes.</param>
/// <param name="Summary">The first sentence of its comment, without the full stop.</param>
internal sealed record ReferenceSetting(string Key, string Default, string Summary)
{
    /// <summary>All of <c>reference.conf</c>.</summary>
    public static string Text { get; } = ReadText();

    public static ImmutableArray<ReferenceSetting> All { get; } = [.. Read(Text)];

    public static IEnumerable<string> Keys => All.Select(setting => setting.Key);

    public static ReferenceSetting? Find(string key) => All.FirstOrDefault(setting => setting.Key == key);

    // Relies on the layout of reference.conf: one section or setting per line, and each comment directly above its setting.
    private static IEnumerable<ReferenceSetting> Read(string text)
    {
        var sections = new Stack<string>();
        var comment = "";
        foreach (var line in text.Split('\n', StringSplitOptions.TrimEntries))
        {
            if (line.StartsWith('#'))
            {
                comment += line.TrimStart('#');
                continue;
            }

            if (line.EndsWith('{'))
            {
                sections.Push(line.TrimEnd('{', ' '));
            }
            else if (line == "}")
            {
                sections.Pop();
            }
            else if (line.Split(" = ", 2) is [var name, var value])
            {
                var key = string.Join('.', sections.Reverse().Skip(1).Append(name));
                if (!$"presence.{key}".StartsWith(PresenceConfig.Dispatcher, StringComparison.Ordinal))
                {
                    yield return new ReferenceSetting(key, value.Trim('"'), FirstSentence(comment.Trim()));
                }
            }

            comment = "";
        }
    }

    private static string ReadText()
    {
        using var stream = typeof(ReferenceSetting).Assembly.GetManifestResourceStream("PresenceTracker.reference.conf")!;
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }

    private static string FirstSentence(string text) => text.Split(". ", 2)[0].TrimEnd('.');
}
