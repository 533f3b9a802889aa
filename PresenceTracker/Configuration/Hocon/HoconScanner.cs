using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace PresenceTracker.Configuration.Hocon;

/// <summary>Reads a HOCON text character by character, and tracks the line number.</summary>
internal sealed partial class HoconScanner(string text)
{
    /// <summary>The value of <see cref="Next"/> at the end of the text.</summary>
    public const char End = '\0';

    // The characters that HOCON does not allow in unquoted text.
    private const string ReservedCharacters = "$\"{}[]:=,#`^?!@*&\\";

    private const int BlanksMax = 256;

    private readonly string _text = text.TrimStart('\uFEFF').ReplaceLineEndings("\n");

    private int _index;

    /// <summary>The current line, starting at 1.</summary>
    public int Line { get; private set; } = 1;

    public char Next => _index < _text.Length ? _text[_index] : End;

    public bool IsAtEnd => _index >= _text.Length;

    private bool IsAtComment => Next == '#' || IsAt("//");

    public bool IsAtEndOfValue => IsAtEnd || Next is '\n' or ',' or '}' or ']' || IsAtComment;

    public bool IsAt(string expected) => string.CompareOrdinal(_text, _index, expected, 0, expected.Length) == 0;

    public bool Take(string expected)
    {
        var matches = IsAt(expected);
        _index += matches ? expected.Length : 0;
        return matches;
    }

    /// <summary>Reads white space up to the end of the line.</summary>
    public string TakeBlanks() => TakeWhile(() => Next != '\n' && char.IsWhiteSpace(Next));

    /// <summary>Skips white space, line breaks and comments.</summary>
    public void SkipToText()
    {
        while (!IsAtEnd)
        {
            if (IsAtComment)
                SkipLine();
            else if (Next == '\n')
                (_index, Line) = (_index + 1, Line + 1);
            else if (char.IsWhiteSpace(Next))
                _index++;
            else
                return;
        }
    }

    /// <summary>Skips to the next line break, without consuming it.</summary>
    public void SkipLine()
    {
        var end = _text.IndexOf('\n', _index);
        _index = end < 0 ? _text.Length : end;
    }

    /// <summary>Reads unquoted text, which may be empty.</summary>
    /// <param name="isKey">Whether to stop at a dot or at <c>+=</c>.</param>
    public string TakePlain(bool isKey) =>
        TakeWhile(() =>
            Next != '\n'
            && !ReservedCharacters.Contains(Next, StringComparison.Ordinal)
            && !IsAt("//")
            && !(isKey && (Next == '.' || IsAt("+=")))
        );

    /// <summary>Reads quoted text, starting at the opening quote. Text in triple quotes has no escapes.</summary>
    /// <param name="isClosed">False if the closing quote is missing. The rest of the line is then consumed.</param>
    /// <exception cref="FormatException">The text contains an invalid escape sequence.</exception>
    public string TakeQuoted(out bool isClosed)
    {
        var quote = Take("\"\"\"") ? "\"\"\"" : "\"";
        _index += quote.Length == 1 ? 1 : 0;
        var taken = new StringBuilder();
        while (!IsAtEnd && !IsAt(quote) && (Next != '\n' || quote.Length > 1 || IsBlankUpToQuote()))
        {
            Line += Next == '\n' ? 1 : 0;
            taken.Append(Next == '\\' && quote.Length == 1 ? TakeEscaped() : _text[_index++]);
        }

        isClosed = Take(quote);
        return taken.ToString();
    }

    /// <summary>Reads text in single quotes if it contains a character that HOCON allows only in double quotes.</summary>
    /// <returns>Null otherwise, because valid unquoted text may begin with an apostrophe.</returns>
    public string? TakeSingleQuoted()
    {
        if (Next != '\'' || SingleQuoted().Match(_text, _index) is not { Success: true } quoted)
            return null;

        _index += quoted.Length;
        return quoted.Value[1..^1];
    }

    // Matches if the first special character inside the quotes is one that cannot end an unquoted value.
    [GeneratedRegex("""\G'(?:(?!//)[^'\n$"{}\[\]:=,#`^?!@*&\\])*[{\[:=`^?!@*&\\][^'\n]*'""")]
    private static partial Regex SingleQuoted();

    // Allows a line break just before the closing quote, as when a template inserts a secret with its trailing newline.
    private bool IsBlankUpToQuote()
    {
        var rest = _text.AsSpan(_index, Math.Min(BlanksMax, _text.Length - _index)).TrimStart();
        return rest is ['"', .. var after] && after.TrimStart(" \t,") is [] or ['\n' or '}' or ']' or '#', ..];
    }

    private char TakeEscaped()
    {
        var escaped = _index + 1 < _text.Length ? _text[_index + 1] : End;
        _index += 2;
        if (escaped != 'u')
        {
            return "\"\\/bfnrt".IndexOf(escaped, StringComparison.Ordinal) is >= 0 and var which
                ? "\"\\/\b\f\n\r\t"[which]
                : throw new FormatException($"\\{escaped}");
        }

        var digits = _text.AsSpan(Math.Min(_index, _text.Length), Math.Clamp(_text.Length - _index, 0, 4));
        _index += digits.Length;
        return ushort.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code) && digits.Length == 4
            ? (char)code
            : throw new FormatException($"\\u{digits}");
    }

    private string TakeWhile(Func<bool> condition)
    {
        var start = _index;
        while (!IsAtEnd && condition())
        {
            _index++;
        }

        return _text[start.._index];
    }
}
