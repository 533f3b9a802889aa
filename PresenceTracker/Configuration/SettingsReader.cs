using System.Globalization;
using System.Net;
using System.Text;
using Akka.Configuration;
using PresenceTracker.Diagnostics;

namespace PresenceTracker.Configuration;

/// <summary>
/// Parses and validates values, for the tracker and for the standalone server. It reports every error instead of stopping at the first.
/// The result for an invalid value is only a placeholder, and must not be used.
/// </summary>
/// <param name="values">Returns the value of a key, or null if it is not set.</param>
internal sealed class SettingsReader(Func<string, SettingValue?> values, SettingsReader.ErrorHandler report)
{
    /// <summary>Replaces a value that must not be shown in an error message.</summary>
    public const string Hidden = "(hidden)";

    // The value of a setting that takes its number from the membership preset.
    private const string AsPreset = "preset";

    private const string Auto = "auto";

    private readonly HashSet<string> _invalid = new(StringComparer.Ordinal);

    public SettingsReader(Func<string, SettingValue?> values, List<ConfigurationFault> faults)
        : this(values, (value, shown, expected) => faults.Add(value.Origin, shown, expected)) { }

    /// <param name="shown">The offending text, or a replacement for it.</param>
    /// <param name="expected">Describes the valid values.</param>
    public delegate void ErrorHandler(SettingValue value, string shown, string expected);

    /// <summary>Reads any text. Null if it is not set.</summary>
    public string? Text(string key) => values(key)?.Text;

    public string Choice(string key, params string[] choices) =>
        Read(key, string.Join(", ", choices), new OptionNames(choices).Find) ?? choices[0];

    public string Text(string key, int bytesMin, int bytesMax) =>
        Read(key, $"text of {bytesMin} to {bytesMax} bytes of UTF-8", text => HasBytes(text, bytesMin, bytesMax) ? text : null) ?? "";

    /// <summary>Reads a token and the previous one of a rotation. Null if there is no token.</summary>
    public SharedToken? Token(string key, string previousKey)
    {
        var token = Secret(key) is { } text ? new SharedToken(text) : null;
        var previous = Secret(previousKey);
        if (previous is not null)
            Requires(previousKey, Hidden, key, Text(key) is not "");
        token?.SetPrevious(previous);
        return token;
    }

    /// <summary>Rejects a setting that has no effect without another one.</summary>
    public void Requires(string key, string value, string other, bool isOtherSet)
    {
        if (!isOtherSet)
            ReportError(key, value, $"no value, unless {OriginOf(other)} is set");
    }

    /// <summary>Reads text that an error message must not show. Null if it is empty.</summary>
    private string? Secret(string key)
    {
        var text = Text(key);
        if (text is "")
            return null;

        if (text is not null && PlainText.IsPlaceholder(text))
            ReportError(key, text, PlainText.InPlaceOfPlaceholder);
        else if (text is null || !HasBytes(text, SharedToken.BytesMin, SharedToken.BytesMax))
            ReportError(key, Hidden, $"no value, or text of {SharedToken.BytesMin} to {SharedToken.BytesMax} bytes of UTF-8");
        else
            return text;

        return null;
    }

    /// <summary>Reads an absolute file path. Null if the value is empty.</summary>
    public string? AbsolutePath(string key)
    {
        // HOCON and JSON read "C:\temp\nodes" as text with a tab and a line break.
        if (Text(key) is { } escaped && escaped.Any(char.IsControl))
        {
            ReportError(key, LogText.Escape(escaped), @"a file path without control characters; write a backslash as \\ or /");
            return null;
        }

        var path = Read(key, "no value, or an absolute file path", text => text.Length == 0 || IsAbsoluteFile(text) ? text : null);
        return path is "" ? null : path;
    }

    public IPEndPoint MulticastGroup(string key)
    {
        var group = Read(key, "an IPv4 address from 224.0.0.0 to 239.255.255.255 with a port from 1 to 65535", text =>
            IPEndPoint.TryParse(text, out var given) && given.Port > 0 && given.Address.GetAddressBytes() is [>= 224 and < 240, _, _, _]
                ? given
                : null
        );
        return group ?? new IPEndPoint(IPAddress.None, 1);
    }

    public int Integer(string key, int min, int max, int? preset = null) => OptionalInteger(key, min, max, preset) ?? min;

    /// <summary>Reads a whole number. Null if it is not set.</summary>
    public int? OptionalInteger(string key, int min, int max, int? preset = null)
    {
        var expected = $"a whole number from {min} to {max}{(preset is null ? "" : $" or {AsPreset}")}";
        return Read(key, expected, text => Within(PlainText.Whole(text), min, max), preset?.ToString(CultureInfo.InvariantCulture));
    }

    public int Bytes(string key, int min, int max)
    {
        var bytes = Read(key, $"{min} b to {max} b, such as 512 b or 4 KiB", text =>
            Within<long>(PlainText.Whole(text) ?? SizeOf(text) ?? SizeOf(PlainText.NormalizeSizeUnit(text)), min, max)
        );
        return (int)(bytes ?? min);
    }

    /// <returns>Null if the value is <c>auto</c>.</returns>
    public int? BytesOrAuto(string key, int min, int max) => IsAuto(key) ? null : Bytes(key, min, max);

    public TimeSpan Duration(string key, TimeSpan min, TimeSpan max, TimeSpan? preset = null)
    {
        var expected = preset is null ? DurationRange(min, max) : $"{DurationRange(min, max)}, or {AsPreset}";
        var time = Read(key, expected, text => Within(TimeText.Parse(text), min, max), preset is { } known ? TimeText.Write(known) : null);

        // Falls back to the preset, so that a setting whose limits depend on this one is not reported as invalid too.
        return time ?? preset ?? min;
    }

    /// <returns>Null if the value is <c>auto</c>.</returns>
    public TimeSpan? DurationOrAuto(string key, TimeSpan min, TimeSpan max) =>
        IsAuto(key) ? null : Read(key, $"{DurationRange(min, max)}, or {Auto}", text => Within(TimeText.Parse(text), min, max));

    public bool Flag(string key) => Read(key, PlainText.Flags, PlainText.Flag) ?? false;

    /// <summary>Sets each public property that has a valid value. Like .NET's binder, it adds items to a list.</summary>
    /// <param name="keyOf">Returns the key of the property with the given name.</param>
    public void SetProperties(object options, Func<string, string?> keyOf)
    {
        foreach (var property in options.GetType().GetProperties())
        {
            if (keyOf(property.Name) is not { } key)
                continue;

            if (property.GetValue(options) is List<string> list)
                list.AddRange(List(key, "names separated by commas, without brackets or double quotes", NameOf));
            else if (OfType(key, property.PropertyType) is { } value)
                property.SetValue(options, value);
        }
    }

    /// <summary>Reads a list, which can also be comma-separated text. Invalid items are reported and left out.</summary>
    public IReadOnlyList<T> List<T>(string key, string expected, Func<string, T?> parse)
        where T : class => [.. PlainText.Items(values(key)?.Joined).Select(item => Checked(key, item, expected, parse(item))).OfType<T>()];

    /// <param name="form">Describes what <paramref name="isValid"/> accepts.</param>
    public ImmutableArray<string> Addresses(string key, int countMax, string form, Func<string, bool> isValid)
    {
        var expected = $"a list of at most {countMax} addresses, each {form}";
        var items = Text(key) is { } text ? PlainText.Items(PlainText.Unquoted(text)) : values(key)?.Items ?? [];
        var addresses = items.Select(PlainText.Unquoted).Select(PlainText.Address).ToList();
        if (addresses.Count > countMax)
        {
            ReportError(key, $"{addresses.Count} addresses", expected);
            return [];
        }

        foreach (var address in addresses.Where(address => !isValid(address) || PlainText.LacksPort(address)))
        {
            ReportError(key, address, expected);
        }

        return [.. addresses];
    }

    /// <summary>Requires that either all of these paths are set, or none.</summary>
    public void AllOrNone(params string[] keys)
    {
        var missing = keys.Where(key => Text(key) is "").ToList();
        var given = keys.Except(missing).Select(OriginOf).ToList();
        if (given.Count > 0)
        {
            missing.ForEach(key => ReportError(key, "", $"an absolute file path, because {string.Join(" or ", given)} is set"));
        }
    }

    /// <summary>Rejects the <paramref name="dependent"/> settings if they differ from their defaults and the key is not set.</summary>
    public void OnlyWith(string key, params string[] dependent)
    {
        foreach (var other in dependent.Where(other => !_invalid.Contains(other)))
        {
            if (Text(other) is { } text && text != ReferenceSetting.Find(other)?.Default)
                Requires(other, text, key, Text(key) is not "");
        }
    }

    /// <param name="expected">Describes the valid values.</param>
    /// <param name="parse">Returns null for invalid text.</param>
    /// <param name="preset">The text that the word <c>preset</c> stands for; null if that word is not allowed.</param>
    /// <returns>Null if the value is not set or invalid.</returns>
    public T? Read<T>(string key, string expected, Func<string, T?> parse, string? preset = null)
    {
        if (values(key) is not { } value)
            return default;

        var text = value.Text == AsPreset ? preset ?? AsPreset : value.Text;
        return Checked(key, text ?? value.Description, expected, text is null ? default : parse(text) ?? parse(PlainText.Unquoted(text)));
    }

    private object? OfType(string key, Type type) =>
        type == typeof(TimeSpan) || type == typeof(TimeSpan?) ? Read(key, $"a duration, {TimeText.Forms}", TimeText.Parse)
        : type == typeof(bool) || type == typeof(bool?) ? Read(key, PlainText.Flags, PlainText.Flag)
        : type == typeof(string) ? Read<object>(key, "text", PlainText.Unquoted)
        : type == typeof(double) ? Read<object>(key, "a number", text => (double?)PlainText.Number(text))
        : type.IsEnum ? EnumMember(key, type)
        : Read(key, "a whole number", PlainText.Whole);

    private object? EnumMember(string key, Type type)
    {
        var names = Enum.GetNames(type);
        var expected = string.Join(" or ", names.Select(System.Text.Json.JsonNamingPolicy.KebabCaseLower.ConvertName));
        return Read(key, expected, new OptionNames(names).Find) is { } name ? Enum.Parse(type, name) : null;
    }

    private T? Checked<T>(string key, string shown, string expected, T? parsed)
    {
        if (parsed is null)
            ReportError(key, shown, expected);
        return parsed;
    }

    // Windows resolves /etc/presence/ca.crt on the current drive, so one configuration file works on every system.
    private static bool IsAbsoluteFile(string path) =>
        (path.StartsWith('/') || Path.IsPathFullyQualified(path)) && Path.GetFileName(path).Length > 0;

    // Single quotes can surround the whole list or each item. The items of a JSON array in a variable would never match.
    private static string? NameOf(string item) => item.StartsWith('[') || item.Contains('"') ? null : item.Trim('\'');

    private static bool HasBytes(string text, int min, int max) => Within<int>(Encoding.UTF8.GetByteCount(text), min, max) is not null;

    private static string DurationRange(TimeSpan min, TimeSpan max) =>
        $"a duration from {TimeText.Write(min)} to {TimeText.Write(max)}, {TimeText.Forms}";

    private static T? Within<T>(T? value, T min, T max)
        where T : struct, IComparable<T> => value?.CompareTo(min) >= 0 && value?.CompareTo(max) <= 0 ? value : null;

    private static long? SizeOf(string text)
    {
        try
        {
            return ConfigBuilder.Literal(text).GetByteSize();
        }
        catch (Exception malformed)
            when (malformed is FormatException or OverflowException or NotSupportedException or ConfigurationException)
        {
            return null;
        }
    }

    private void ReportError(string key, string shown, string expected)
    {
        _invalid.Add(key);
        report(values(key)!, shown, expected);
    }

    private string OriginOf(string key) => values(key)?.Origin ?? key;

    private bool IsAuto(string key) => Text(key) is { } value && PlainText.Unquoted(value).Equals(Auto, StringComparison.OrdinalIgnoreCase);
}
