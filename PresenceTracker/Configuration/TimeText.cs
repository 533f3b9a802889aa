using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml;

namespace PresenceTracker.Configuration;

/// <summary>
/// Parses durations in common formats: <c>500ms</c>, <c>30 s</c>, <c>5 minutes</c>, <c>1m30s</c>, <c>00:00:30</c> (.NET) and <c>PT30S</c>
/// (ISO 8601). A number without a unit is invalid, except 0: users mean seconds as often as milliseconds, and .NET reads it as days.
/// </summary>
internal static partial class TimeText
{
    /// <summary>Examples of what <see cref="Parse"/> accepts, for error messages.</summary>
    public const string Forms = "such as 500 ms, 30 s, 5 m or 00:00:30";

    private const int LengthMax = 64;

    private static readonly (string Name, TimeSpan Length)[] Units =
    [
        ("d", TimeSpan.FromDays(1)),
        ("h", TimeSpan.FromHours(1)),
        ("min", TimeSpan.FromMinutes(1)),
        ("s", TimeSpan.FromSeconds(1)),
        ("ms", TimeSpan.FromMilliseconds(1)),
        ("us", TimeSpan.FromMicroseconds(1)),
    ];

    /// <returns>Null if the text is not a duration, or overflows <see cref="TimeSpan"/>.</returns>
    public static TimeSpan? Parse(string text)
    {
        text = text.Trim();
        if (text.Length > LengthMax)
        {
            return null;
        }

        try
        {
            return UnitFormat().Match(text) is { Success: true } units ? Sum(units)
                : ClockFormat().Match(text) is { Success: true } clock ? Sum(clock)
                : text.StartsWith('P') ? XmlConvert.ToTimeSpan(text)
                : text.Trim('0', '.').Length == 0 && text.Contains('0', StringComparison.Ordinal) ? TimeSpan.Zero
                : null;
        }
        catch (Exception unusable) when (unusable is FormatException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>Formats a duration for messages, in the largest unit that divides it evenly.</summary>
    public static string Write(TimeSpan time)
    {
        var (name, length) = Units.FirstOrDefault(unit => time >= unit.Length && time.Ticks % unit.Length.Ticks == 0, Units[^2]);
        return string.Create(CultureInfo.InvariantCulture, $"{time / length} {name}");
    }

    // Each regex group is named after a unit, and captures the numbers with that unit.
    private static TimeSpan Sum(Match match) =>
        new(Units.Sum(unit => match.Groups[unit.Name].Captures.Sum(number => TicksOf(number.Value, unit.Length))));

    private static long TicksOf(string number, TimeSpan unit) =>
        checked((long)(decimal.Parse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture) * unit.Ticks));

    [GeneratedRegex(
        """
            ^(?:(?:
                 (?<d>(?:\d+\.?\d*|\.\d+))\s*d(?:ays?)?
                |(?<h>(?:\d+\.?\d*|\.\d+))\s*h(?:(?:ou)?rs?)?
                |(?<min>(?:\d+\.?\d*|\.\d+))\s*m(?:in(?:ute)?s?)?
                |(?<s>(?:\d+\.?\d*|\.\d+))\s*s(?:ec(?:ond)?s?)?
                |(?<ms>(?:\d+\.?\d*|\.\d+))\s*(?:ms(?:ecs?)?|milli(?:second)?s?)
                |(?<us>(?:\d+\.?\d*|\.\d+))\s*(?:[uµμ]s|micro(?:second)?s?)
            )(?![a-zµμ])\s*)+$
            """,
        RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace | RegexOptions.CultureInvariant
    )]
    private static partial Regex UnitFormat();

    // TimeSpan.Parse is not used, because it reads 24:00:00 as 24 days.
    [GeneratedRegex(@"^(?:(?<d>\d+)(?:\.|:(?=\d+:\d+:\d)))?(?<h>\d+):(?<min>\d\d?)(?::(?<s>\d\d?(?:\.\d+)?))?$")]
    private static partial Regex ClockFormat();
}
