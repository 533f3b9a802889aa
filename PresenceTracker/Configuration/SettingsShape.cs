using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace PresenceTracker.Configuration;

/// <summary>
/// Checks the structure of a configuration against <c>reference.conf</c>. Akka.NET silently ignores an unknown key, and lets a plain
/// value hide a whole section.
/// </summary>
internal static class SettingsShape
{
    private const string Root = "presence";
    private const string Akka = "akka";
    private const string Extensions = "akka.extensions";

    private static readonly ImmutableArray<string> Keys = [.. KeysFrom(Root)];

    private static readonly ImmutableArray<string> Sections = [.. Keys.Where(IsSection)];

    // The canonical name of each key, by its section and its normalized spelling.
    private static readonly Dictionary<(string Section, string Letters), string> Names = Keys.Append(Akka)
        .ToDictionary(key => (SectionOf(key), Spelling.Letters(NameOf(key))), NameOf);

    /// <returns>The configuration with its defaults, which also replace a section given as a plain value, to avoid more errors.</returns>
    public static Config Check(Config config, List<ConfigurationFault> faults)
    {
        faults.AddRange(MisspelledRoots(config).Select(name => Unknown("", name)));
        var merged = config.WithFallback(PresenceConfig.Reference);
        foreach (var section in Sections)
        {
            var reference = PresenceConfig.Reference.GetValue(section);
            var known = reference.GetObject().Items;
            if (merged.GetValue(section) is var value && !value.IsObject())
            {
                var expected = $"a section, with keys such as {section}.{known.Keys.First()}";
                faults.Add(section, HoconSource.Describe(value), expected);
                merged = At(section, reference).WithFallback(merged);
            }

            foreach (var (key, given) in merged.GetValue(section).GetObject().Items.ExceptBy(known.Keys, item => item.Key).ToList())
            {
                // The key is unknown (name == key), or is another spelling: Akka.Hosting turns LeaveGrace into leavegrace. Its value is
                // copied to the canonical name, unless that differs from its default (isSet), as after an option was set in code. That
                // takes priority: a plain value is then ignored, and a whole section is reported.
                var name = CanonicalName(section, key);
                var isSet = name != key && $"{merged.GetValue($"{section}.{name}")}" != $"{known[name]}";
                if (name == key || (isSet && given.IsObject()))
                    faults.Add(Unknown(section, key));
                else if (!isSet)
                    merged = At($"{section}.{name}", given).WithFallback(merged);
            }
        }

        return merged;
    }

    /// <summary>Returns a name as <c>reference.conf</c> spells it, for example <c>leave-grace</c> for <c>leaveGrace</c>.</summary>
    /// <param name="section">The full key of the enclosing section; empty for the root.</param>
    public static string CanonicalName(string section, string name) => Names.GetValueOrDefault((section, Spelling.Letters(name)), name);

    /// <summary>
    /// Reports top-level keys other than <c>presence</c> and <c>akka</c> that are probably mistakes. A key is accepted if it looks like
    /// another program's section, if a value refers to it (as to a dispatcher), or if an Akka.NET extension might read it.
    /// </summary>
    /// <param name="used">The top-level keys that substitutions refer to.</param>
    public static IEnumerable<ConfigurationFault> UnknownRoots(Config config, IReadOnlySet<string> used)
    {
        if (config.Root.GetObject() is not { } root || config.GetStringList(Extensions, []).Count > 0)
        {
            return [];
        }

        var named = new Lazy<HashSet<string>>(() => [.. TextsOf(config.Root).Select(text => text.Split('.')[0])]);
        return root
            .Items.Where(item =>
                item.Key is not (Root or Akka)
                && !IsForeignSection(item.Key, item.Value)
                && !used.Contains(item.Key)
                && !named.Value.Contains(item.Key)
            )
            .Select(item => Unknown("", item.Key));
    }

    // Another program's section: it holds none of our settings, is not named like one, and is not a typo of "presence" or "akka".
    private static bool IsForeignSection(string name, HoconValue value) =>
        value.IsObject()
        && !HasSettings(value)
        && !Names.ContainsKey((Root, Spelling.Letters(name)))
        && Spelling.Distance(name, Root) > 2
        && Spelling.Distance(name, Akka) > 1;

    // Finds only misspellings of "presence", because an application's actor system can have any other section.
    private static IEnumerable<string> MisspelledRoots(Config config)
    {
        for (var layer = config; layer is not null; layer = layer.Fallback)
        {
            foreach (var (name, value) in layer.Root?.GetObject()?.Items.AsEnumerable() ?? [])
            {
                if (name != Root && (Spelling.Letters(name) == Root || (Spelling.Distance(name, Root) <= 2 && HasSettings(value))))
                {
                    yield return name;
                }
            }
        }
    }

    private static bool HasSettings(HoconValue value) =>
        value.IsObject() && value.GetObject().Items.Keys.Any(name => Names.ContainsKey((Root, Spelling.Letters(name))));

    private static IEnumerable<string> TextsOf(HoconValue value) =>
        value.IsObject() ? value.GetObject().Items.Values.SelectMany(TextsOf)
        : value.IsString() ? [value.GetString() ?? ""]
        : value.GetArray().SelectMany(TextsOf);

    // Returns each section before its children.
    private static IEnumerable<string> KeysFrom(string path) =>
        IsSection(path)
            ? PresenceConfig.Reference.GetValue(path).GetObject().Items.Keys.SelectMany(key => KeysFrom($"{path}.{key}")).Prepend(path)
            : [path];

    // The dispatcher is not checked. It can have any key that Akka.NET knows, or be the name of another dispatcher.
    private static bool IsSection(string path) => path != PresenceConfig.Dispatcher && PresenceConfig.Reference.GetValue(path).IsObject();

    private static Config At(string path, HoconValue value) => new ConfigBuilder().Set(path, value).Build();

    private static ConfigurationFault Unknown(string section, string key)
    {
        // Keys of the same section win a tie. The full path is a candidate too, so that discovery-dns suggests discovery.dns.
        var candidates = Keys.OrderBy(known => SectionOf(known) != section)
            .SelectMany(known => new[] { (NameOf(known), known), (known[Root.Length..], known) });
        var suggestion = Spelling.Nearest(key, candidates);
        return section.Length == 0
            ? Spelling.Unknown(key, $"a key under {Root} or {Akka}", suggestion)
            : Spelling.Unknown($"{section}.{key}", "a known key", suggestion);
    }

    private static string NameOf(string path) => path[(path.LastIndexOf('.') + 1)..];

    private static string SectionOf(string path) => path[..Math.Max(0, path.LastIndexOf('.'))];
}
