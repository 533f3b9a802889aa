using Microsoft.Extensions.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>Yields the values in a section of .NET's configuration, whose keys can have any spelling.</summary>
/// <param name="names">The options that the section may contain.</param>
internal sealed class SectionSource(OptionNames names, List<ConfigurationFault> faults)
{
    private const string KnownOption = "a known option";

    /// <summary>What the error expects for an unknown key that resembles no option.</summary>
    public string Expected { get; init; } = KnownOption;

    /// <summary>Selects the options to leave out, without checking their values.</summary>
    public Func<string, bool> Skips { get; init; } = _ => false;

    /// <summary>Returns every entry below a section, by its relative path.</summary>
    public static IEnumerable<KeyValuePair<string, string?>> EntriesOf(IConfiguration section) =>
        section
            .GetChildren()
            .SelectMany(child =>
                EntriesOf(child)
                    .Select(below => KeyValuePair.Create($"{child.Key}:{below.Key}", below.Value))
                    .Prepend(KeyValuePair.Create(child.Key, child.Value))
            );

    /// <summary>Reads a node's section, without the keys that belong to <see cref="HubSection"/>.</summary>
    public List<SettingValue> Read(IConfiguration section)
    {
        var path = (section as IConfigurationSection)?.Path ?? "";
        return Read(path, EntriesOf(section).Where(entry => !HubSection.Contains($"{path}:{entry.Key}")));
    }

    /// <param name="entries">The entries below it, by their relative paths.</param>
    public List<SettingValue> Read(string section, IEnumerable<KeyValuePair<string, string?>> entries)
    {
        var found = new Dictionary<string, (string Origin, bool IsList, List<string> Items)>(StringComparer.Ordinal);
        var unknown = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (path, text) in entries)
        {
            // A key without letters, such as "//", is a comment in JSON.
            if (text is null || Spelling.Letters(path).Length == 0)
                continue;

            var list = ListOf(path);
            var origin = $"{section}:{list ?? path}";
            if (names.Find(list ?? path) is not { } key)
            {
                if (unknown.Add(origin))
                    faults.Add(Unknown(origin, list ?? path, section));
                continue;
            }

            if (Skips(key))
                continue;

            var isFirst = !found.TryGetValue(key, out var earlier);
            var isItemOfEarlier = list is not null && earlier.Origin == origin;
            if (isFirst || (isItemOfEarlier && !earlier.IsList && string.IsNullOrWhiteSpace(earlier.Items[0])))
            {
                // .NET represents an empty list as empty text, and keeps that beside the items from another provider.
                found[key] = (origin, list is not null, [text]);
            }
            else if (isItemOfEarlier && earlier.IsList)
            {
                earlier.Items.Add(text);
            }
            else
            {
                // .NET merges a list from one provider with text from another, and does not reveal which has priority.
                var allowed =
                    earlier.Origin == origin
                        ? "the same form in all sources: either a list or comma-separated text"
                        : $"no value, because {earlier.Origin} is the same option";
                faults.Add(origin, SettingsReader.Hidden, allowed);
            }
        }

        return [.. found.Select(one => ValueOf(one.Key, one.Value.Origin, one.Value.IsList, one.Value.Items))];
    }

    // Templates leave items empty, or put several into one. A comma in a secret is part of it.
    private static SettingValue ValueOf(string key, string origin, bool isList, List<string> items) =>
        !isList
            ? SettingValue.Of(key, origin, items[0])
            : SettingValue.Of(key, origin, EmptySecret.AppliesTo(key) ? items : items.SelectMany(PlainText.Items));

    /// <summary>Returns <c>seeds</c> for <c>seeds:0</c>, and null for a path that is not an item of a list.</summary>
    private static string? ListOf(string path) =>
        path.LastIndexOf(':') is > 0 and var colon && !path.AsSpan(colon + 1).ContainsAnyExceptInRange('0', '9') ? path[..colon] : null;

    private ConfigurationFault Unknown(string origin, string path, string section) =>
        names.Nearest(path) is { } nearest
            ? Spelling.Unknown(origin, KnownOption, $"{section}:{PascalCase(nearest)}")
            : Spelling.Unknown(origin, Expected, suggestion: null);

    /// <summary>Returns <c>Gossip:FanOut</c> for <c>gossip.fan-out</c>.</summary>
    private static string PascalCase(string name) =>
        string.Join(
            ':',
            name.Split('.').Select(part => string.Concat(part.Split('-').Select(word => char.ToUpperInvariant(word[0]) + word[1..])))
        );
}
