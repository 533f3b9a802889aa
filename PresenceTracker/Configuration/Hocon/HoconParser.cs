using System.Text.RegularExpressions;

namespace PresenceTracker.Configuration.Hocon;

/// <summary>
/// Parses HOCON like Akka.NET, but reports the mistakes that its parser silently ignores, such as an extra <c>}</c>, an unclosed quote
/// or a key without a value. It continues after an error, so that one run finds them all.
/// </summary>
/// <param name="textName">Identifies the text in error messages.</param>
/// <param name="rootPath">The section into which the text is included; empty for the root.</param>
/// <param name="include">Parses an included file, given its name, the including section and the location of the include.</param>
internal sealed partial class HoconParser(
    string hocon,
    string textName,
    string rootPath,
    List<ConfigurationFault> faults,
    Func<string, string, string, SectionNode?> include
)
{
    private const int DepthMax = 64;
    private const int FaultsMax = 20;
    private const string Include = "include";

    private readonly HoconScanner _scanner = new(hocon);
    private readonly int _faultsBefore = faults.Count;
    private int _depth;
    private bool _isTooDeep;

    private string Location => $"{textName}, line {_scanner.Line}";

    private bool IsAborted => _isTooDeep || faults.Count - _faultsBefore >= FaultsMax;

    public SectionNode Parse()
    {
        var root = new SectionNode();
        _scanner.SkipToText();
        if (_scanner.Take("{"))
        {
            ParseFields(root, rootPath, Location);
        }

        ParseFields(root, rootPath, openedAt: null);
        return root;
    }

    /// <param name="openedAt">The location of the opening brace; null for a root without braces.</param>
    private void ParseFields(SectionNode section, string path, string? openedAt)
    {
        var mayHaveComma = false;
        while (!IsAborted)
        {
            _scanner.SkipToText();
            if (_scanner.IsAtEnd)
            {
                if (openedAt is not null)
                    ReportError(path, "unclosed {", "a closing } for the section", openedAt);
                return;
            }

            if (_scanner.Take("}"))
            {
                if (openedAt is not null)
                    return;
                ReportError("", "unmatched }", "one } for each {");
            }
            else if (mayHaveComma && _scanner.Take(","))
            {
                mayHaveComma = false;
            }
            else
            {
                ParseField(section, path);
                mayHaveComma = true;
            }
        }
    }

    private void ParseField(SectionNode section, string path)
    {
        var source = Location;
        if (ParseKey() is not { } names)
        {
            return;
        }

        if (names is [var prefix] && prefix.StartsWith(Include, StringComparison.Ordinal) && _scanner.Next == '"')
        {
            ParseInclude(section, path, prefix);
            return;
        }

        var key = path;
        for (var i = 0; i < names.Count; i++)
        {
            names[i] = SettingsShape.CanonicalName(key, names[i]);
            key = key.Length == 0 ? names[i] : $"{key}.{names[i]}";
        }

        // The opening brace may be on the next line.
        _scanner.SkipToText();
        var isSection = _scanner.Next == '{';
        if (!isSection && !_scanner.Take("=") && !_scanner.Take(":"))
        {
            var allowed = _scanner.IsAt("+=")
                ? "= with the whole list, because += is not supported"
                : "the setting's name to be followed by = and a value, or by a section in braces";
            ReportError(key, _scanner.IsAt("+=") ? "+=" : "nothing", allowed, source);
            _scanner.SkipLine();
            return;
        }

        foreach (var name in names.SkipLast(1))
        {
            section = section.Field(name, source).OpenSection();
        }

        if (ParseValue(key, source) is { } value)
        {
            section.Field(names[^1], source).Values.Add(value);
        }
    }

    /// <returns>The dot-separated parts of the key, or null after an error.</returns>
    private List<string>? ParseKey()
    {
        List<string> names = [];
        do
        {
            _scanner.TakeBlanks();
            var name = _scanner.Next == '"' ? TakeQuoted("") : _scanner.TakePlain(isKey: true).Trim();
            if (string.IsNullOrEmpty(name))
            {
                // A null name means that TakeQuoted has already reported the error.
                var found = _scanner.IsAtEnd ? "nothing" : $"{_scanner.Next}";
                if (name is not null)
                    ReportError("", found, "a key, quoted if it contains anything other than letters, digits, - and _");
                _scanner.SkipLine();
                return null;
            }

            names.Add(name);
            _scanner.TakeBlanks();
        } while (_scanner.Take("."));
        return names;
    }

    /// <returns>Null after an error.</returns>
    private HoconNode? ParseValue(string key, string source)
    {
        _scanner.SkipToText();
        List<HoconNode> parts = [];
        while (!_scanner.IsAtEndOfValue && !IsAborted)
        {
            if (parts is [.., SectionNode or ListNode] && _scanner.Next is not ('{' or '[' or '$'))
            {
                // The next setting starts on the same line.
                break;
            }

            if (ParsePart(key) is not { } part)
            {
                _scanner.SkipLine();
                return null;
            }

            parts.Add(part);

            // White space between two pieces of text is part of the value.
            if (_scanner.TakeBlanks() is { Length: > 0 } blanks && part is not (SectionNode or ListNode) && !_scanner.IsAtEndOfValue)
            {
                parts.Add(new TextNode(blanks));
            }
        }

        if (parts.Count == 0)
        {
            ReportError(key, "nothing", "a value (use \"\" for an empty one)", source);
            return null;
        }

        // Invalid UTF-8 is decoded as U+FFFD. Only values are checked, because it is harmless in comments.
        if (parts.OfType<TextNode>().Any(part => part.Text.Contains('\uFFFD', StringComparison.Ordinal)))
        {
            ReportError(key, SettingsReader.Hidden, "a file saved as UTF-8", source);
        }

        return parts is [var only] ? only : new ConcatenationNode(parts, source);
    }

    private HoconNode? ParsePart(string key)
    {
        var location = Location;
        if (_scanner.Next == '"')
        {
            var isLiteral = _scanner.IsAt("\"\"\"");
            if (TakeQuoted(key) is not { } text)
                return null;
            if (!isLiteral && Substitution().IsMatch(text))
            {
                const string allowed = "${NAME} outside the quotes, because substitutions do not work inside them";
                ReportError(key, SettingsReader.Hidden, allowed, location);
            }
            return new TextNode(text);
        }

        if (_scanner.TakeSingleQuoted() is { } singleQuoted)
        {
            // Report once per line, because a list can have many single-quoted items.
            if (faults.LastOrDefault()?.Source != location)
            {
                ReportError(key, SettingsReader.Hidden, "double quotes, because HOCON treats single quotes as part of the text", location);
            }
            return new TextNode(singleQuoted);
        }

        if (_scanner.Next is '{' or '[')
        {
            return ParseNested(key, location);
        }

        if (_scanner.Take("${"))
        {
            var isOptional = _scanner.Take("?");
            if (ParseKey() is not { } names)
                return null;
            if (_scanner.Take("}"))
                return new SubstitutionNode(string.Join('.', names), isOptional, rootPath, location);
            ReportError(key, "unclosed ${", "${NAME} or ${?NAME}");
            return null;
        }

        if (_scanner.TakePlain(isKey: false) is { Length: > 0 } plain)
        {
            return new TextNode(plain);
        }

        ReportError(key, SettingsReader.Hidden, $"quotes around text that contains {_scanner.Next}, and one setting per line");
        return null;
    }

    private HoconNode? ParseNested(string key, string openedAt)
    {
        if (_depth == DepthMax)
        {
            _isTooDeep = true;
            ReportError(key, $"nested {DepthMax} levels deep", "fewer nested sections and lists");
            return null;
        }

        _depth++;
        HoconNode node = _scanner.Take("[") ? new ListNode(ParseItems(key, openedAt)) : ParseSection(key, openedAt);
        _depth--;
        return node;
    }

    private SectionNode ParseSection(string key, string openedAt)
    {
        _scanner.Take("{");
        var section = new SectionNode();
        ParseFields(section, key, openedAt);
        return section;
    }

    private List<HoconNode> ParseItems(string key, string openedAt)
    {
        List<HoconNode> items = [];
        while (!IsAborted)
        {
            _scanner.SkipToText();
            if (_scanner.Take("]"))
                return items;
            if (_scanner.IsAtEnd || _scanner.Next is '}' or ',')
            {
                ReportError(key, "incomplete list", "a list such as [\"a\", \"b\"]", openedAt);
                _scanner.SkipLine();
                return items;
            }

            if (ParseValue(key, Location) is { } item)
                items.Add(item);
            _scanner.SkipToText();
            _scanner.Take(",");
        }

        return items;
    }

    /// <param name="prefix">The text before the quoted file name: <c>include</c>, <c>include file(</c> or <c>include required(</c>.</param>
    private void ParseInclude(SectionNode section, string path, string prefix)
    {
        var location = Location;
        if (TakeQuoted("") is not { } file)
        {
            return;
        }

        var parentheses = prefix.Count(character => character == '(');
        var isFile = !prefix.Contains("url", StringComparison.Ordinal) && !prefix.Contains("classpath", StringComparison.Ordinal);
        if (!isFile || !_scanner.Take(new string(')', parentheses)))
        {
            ReportError("", prefix + file, "include \"FILE\"", location);
            _scanner.SkipLine();
            return;
        }

        foreach (var (name, included) in include(file, path, location)?.Fields ?? [])
        {
            section.Field(name, included.Source).Values.AddRange(included.Values);
        }
    }

    [GeneratedRegex(@"\$\{\??[A-Za-z_][\w.-]*\}")]
    private static partial Regex Substitution();

    /// <returns>Null after an error.</returns>
    private string? TakeQuoted(string key)
    {
        var location = Location;
        try
        {
            var text = _scanner.TakeQuoted(out var isClosed);
            if (isClosed)
                return text;
            ReportError(key, SettingsReader.Hidden, "a closing quote on the same line", location);
        }
        catch (FormatException escape)
        {
            ReportError(key, escape.Message, "\\\\ for a backslash, or / in file paths", location);
            _scanner.SkipLine();
        }

        return null;
    }

    /// <param name="key">Empty if the error does not belong to a setting.</param>
    private void ReportError(string key, string value, string allowed, string? location = null) =>
        faults.Add(key.Length == 0 ? HoconDocument.Key : key, value, allowed, location ?? Location);
}
