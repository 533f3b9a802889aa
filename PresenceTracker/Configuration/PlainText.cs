using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace PresenceTracker.Configuration;

/// <summary>Parses setting values leniently, in the same way for every configuration source.</summary>
internal static class PlainText
{
    /// <summary>Describes the values that <see cref="Flag"/> accepts, for error messages.</summary>
    public const string Flags = "on or off, true or false";

    /// <summary>The expected value in the error message for a placeholder. See <see cref="IsPlaceholder"/>.</summary>
    public const string InPlaceOfPlaceholder = "a real secret instead of the placeholder";

    public static bool? Flag(string text) =>
        text.Trim().ToUpperInvariant() switch
        {
            "ON" or "TRUE" or "YES" or "1" => true,
            "OFF" or "FALSE" or "NO" or "0" => false,
            _ => null,
        };

    /// <summary>Parses a number. Accepts exponents, because Helm renders 1000000 as <c>1e+06</c>.</summary>
    public static decimal? Number(string text) =>
        decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>Parses a whole number, in any form that <see cref="Number"/> accepts.</summary>
    /// <returns>Null if the text is not a whole number in the range of <see cref="int"/>.</returns>
    public static int? Whole(string text) =>
        Number(text) is { } number && number == decimal.Truncate(number) && number is >= int.MinValue and <= int.MaxValue
            ? (int)number
            : null;

    /// <summary>
    /// Normalizes the case of a size's unit for HOCON: <c>2 KB</c> becomes <c>2 kB</c>, and <c>2 kib</c> becomes <c>2 KiB</c>.
    /// </summary>
    public static string NormalizeSizeUnit(string size) =>
        size.ToUpperInvariant().Replace("KB", "kB", StringComparison.Ordinal).Replace("IB", "iB", StringComparison.Ordinal);

    /// <summary>Splits text into items at commas, semicolons and line breaks.</summary>
    public static string[] Items(string? text) =>
        (text ?? "").Split([',', ';', '\r', '\n'], StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>
    /// Removes surrounding single quotes. HOCON, Docker env files and the Windows command prompt keep them as part of the value.
    /// </summary>
    public static string Unquoted(string text) =>
        text is ['\'', .. { Length: > 0 } quoted, '\''] && !quoted.Contains('\'', StringComparison.Ordinal) ? quoted : text;

    /// <summary>
    /// Whether the text is a placeholder: <c>...</c> as in manuals, or <c>${NAME}</c> or <c>$(NAME)</c> as left by a template, a shell or
    /// Kubernetes when the name is undefined. Anyone could guess such a secret.
    /// </summary>
    public static bool IsPlaceholder(string text) => text.Trim() is "..." or "…" or ['$', '{', .., '}'] or ['$', '(', .., ')'];

    /// <summary>
    /// Normalizes <c>host:port</c> to the form that nodes advertise. <c>[FD00:0::4]:4053</c> and <c>fd00::4:4053</c> become
    /// <c>[fd00::4]:4053</c>, and host names become lowercase. Without brackets, a last group of fewer than four digits is part of the
    /// IPv6 address. Invalid text is only trimmed.
    /// </summary>
    public static string Address(string text)
    {
        text = text.Trim();
        var colon = text.LastIndexOf(':');
        return colon > 0
            && (text[0] == '[' || text.Length - colon > 4)
            && IPAddress.TryParse(text[..colon], out var host)
            && host.AddressFamily == AddressFamily.InterNetworkV6
                ? $"[{host}]{text[colon..]}"
            : NodeAddress.IsValid(text) ? text.ToLowerInvariant()
            : text;
    }

    /// <summary>Whether the text is a bare IP address, such as an IPv6 address whose last group looks like a port.</summary>
    public static bool LacksPort(string address) => address is not ['[', ..] && IPAddress.TryParse(address, out _);
}
