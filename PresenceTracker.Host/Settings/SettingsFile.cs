using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration.Json;
using Microsoft.Extensions.FileProviders;
using Microsoft.Extensions.FileProviders.Physical;
using PresenceTracker.Configuration;
using PresenceTracker.Configuration.Hocon;

namespace PresenceTracker.Host.Settings;

/// <summary>Reads the <c>Presence</c> section from all configuration sources. Errors in JSON files are reported with their line.</summary>
internal static class SettingsFile
{
    // ASP.NET Core's own top-level key, which is not a misplaced option.
    private const string Urls = "urls";

    /// <summary>
    /// Makes .NET poll the settings files. By default it needs an inotify instance, and fails to start if the user's other processes have
    /// taken all of them, as the containers of one machine can.
    /// </summary>
    public static void PollForChangesOnLinux()
    {
        const string Variable = "DOTNET_USE_POLLING_FILE_WATCHER";
        if (OperatingSystem.IsLinux() && string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Variable)))
            Environment.SetEnvironmentVariable(Variable, "true");
    }

    /// <summary>Creates a builder that reads the settings files in the program's folder.</summary>
    /// <exception cref="HostStartException">A file is too long, or is not UTF-8 or UTF-16.</exception>
    public static WebApplicationBuilder CreateBuilder()
    {
        foreach (var file in new DirectoryInfo(AppContext.BaseDirectory).GetFiles("appsettings*.json"))
            Check(file);
        var builder = WebApplication.CreateBuilder(
            new WebApplicationOptions
            {
                ApplicationName = typeof(HostApplication).Assembly.GetName().Name,
                ContentRootPath = AppContext.BaseDirectory,

                // In development ASP.NET Core shows callers stack traces.
                EnvironmentName = Environments.Production,
            }
        );

        // The container image's settings override appsettings files, which may come from a developer's machine, but not the environment.
        var folder = builder.Environment.ContentRootFileProvider;
        InsertAfterFiles(
            builder.Configuration,
            new()
            {
                FileProvider = folder,
                Path = "container.json",
                Optional = true,
            }
        );
        return builder;
    }

    /// <summary>Adds the file that <c>--config</c> names, with precedence over the other files, if it is a JSON file.</summary>
    public static void AddNamedFile(ConfigurationManager configuration)
    {
        var path = Read(configuration, errors: [])[HostOption.Config.Name]?.Joined.Trim();
        if (!IsJson(path) || !File.Exists(path))
            return;

        var file = new FileInfo(path);
        Check(file);
        var folder = new PhysicalFileProvider(file.DirectoryName!, ExclusionFilters.None);
        InsertAfterFiles(configuration, new() { FileProvider = folder, Path = file.Name });
    }

    /// <summary>Follows symbolic links. Returns 0 for a pipe, which can be read only once.</summary>
    public static long LengthOf(string path) =>
        (File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path)) is FileInfo { Exists: true } file ? file.Length : 0;

    /// <summary>Whether a file has the format of appsettings.json. Any other is HOCON.</summary>
    public static bool IsJson(string? path) => path?.EndsWith(".json", StringComparison.OrdinalIgnoreCase) == true;

    private static void InsertAfterFiles(ConfigurationManager configuration, JsonConfigurationSource file)
    {
        var last = configuration.Sources.Index().Last(source => source.Item is JsonConfigurationSource).Index;
        configuration.Sources.Insert(last + 1, file);
    }

    // .NET reads a file whole, and replaces invalid bytes silently. So reject both oversized files and invalid bytes, except in comment
    // lines.
    private static void Check(FileInfo file)
    {
        if (file.Length > HoconDocument.LengthMax)
        {
            throw new HostStartException($"{file.FullName} has {file.Length} bytes: expected at most {HoconDocument.LengthMax}");
        }

        var index = Array.FindIndex(HoconDocument.ReadFile(file.FullName).Split('\n'), line =>
            line.AsSpan().ContainsAny('\uFFFD', '\0') && !line.TrimStart().StartsWith("//", StringComparison.Ordinal)
        );
        if (index >= 0)
        {
            throw new HostStartException($"{file.FullName}, line {index + 1}: not valid UTF-8 or UTF-16. Save the file as UTF-8");
        }
    }

    /// <summary>Finds an appsettings.json in the working directory. Most .NET programs would read it, but the Host does not.</summary>
    /// <returns>Null if there is no such file with a <c>Presence</c> section.</returns>
    public static string? FindIgnoredFile(string folder)
    {
        var file = Path.Combine(folder, "appsettings.json");
        if (!File.Exists(file) || folder == Path.TrimEndingDirectorySeparator(AppContext.BaseDirectory))
            return null;

        try
        {
            return HoconDocument.ReadFile(file).Contains($"\"{HostOption.Section}\"", StringComparison.OrdinalIgnoreCase) ? file : null;
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public static SettingValues Read(IConfigurationRoot configuration, List<string> errors)
    {
        List<ConfigurationFault> found = [];
        var (values, source) = (new SettingValues(), new SectionSource(HostOption.Names, found));
        foreach (var provider in configuration.Providers)
        {
            values.Override(source.Read(HostOption.Section, MembersOf(provider, HostOption.Section)));
            if (provider is JsonConfigurationProvider { Source: { Path: { } name, FileProvider: { } files } } json)
            {
                found.AddRange(FindMisplacedKeys(json).Concat(FrameworkSettings.FindMisspelledKeys(json)));
                if (found.Count > 0)
                    errors.AddRange(WithLineNumbers(found, files.GetFileInfo(name).PhysicalPath ?? name));
            }
            else
            {
                errors.AddRange(found.Select(fault => $"{fault}"));
            }

            found.Clear();
        }

        return values;
    }

    /// <summary>Enumerates a provider's values under a path, with keys relative to that path.</summary>
    private static IEnumerable<KeyValuePair<string, string?>> MembersOf(IConfigurationProvider provider, string path)
    {
        foreach (var key in provider.GetChildKeys([], path).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            var full = ConfigurationPath.Combine(path, key);
            var isGiven = provider.TryGet(full, out var value);

            // Templates write null for a missing secret, so treat null as empty. Omitting the webhook secret is harmless, so it is exempt.
            if (isGiven && path == HostOption.Section && IsRequiredSecret(HostOption.Find(key)))
                value ??= "";
            if (value is not null)
            {
                yield return KeyValuePair.Create(key, (string?)value);

                // In a file, a value has no children. Skip the lookup, which scans all of the provider's keys.
                if (provider is FileConfigurationProvider)
                    continue;
            }

            foreach (var (childKey, childValue) in MembersOf(provider, full))
            {
                yield return KeyValuePair.Create($"{key}:{childKey}", childValue);
            }
        }

        static bool IsRequiredSecret(HostOption? option) =>
            option is not null && EmptySecret.AppliesTo(option.Name) && option != HostOption.WebhookSecret;
    }

    /// <summary>Finds options that are outside the <c>Presence</c> section, and misspellings of the section's name.</summary>
    private static IEnumerable<ConfigurationFault> FindMisplacedKeys(JsonConfigurationProvider file)
    {
        if (file.TryGet(HostOption.Section, out var value) && !string.IsNullOrEmpty(value))
        {
            yield return new(HostOption.Section, SettingsReader.Hidden, $"a section, such as {{ \"{HostOption.NodePort.Name}\": 4053 }}");
        }

        foreach (var name in file.GetChildKeys([], null).Distinct(StringComparer.OrdinalIgnoreCase))
        {
            var isSection = file.GetChildKeys([], name).Any();
            if (!name.Equals(HostOption.Section, StringComparison.OrdinalIgnoreCase) && ResemblesSection(Spelling.Letters(name), isSection))
            {
                yield return Spelling.Unknown(name, "a known key", HostOption.Section);
            }
            else if (name.Split('.')[0].Equals("akka", StringComparison.OrdinalIgnoreCase))
            {
                yield return new(name, SettingsReader.Hidden, "Akka.NET's settings in a HOCON file, with the extension .conf");
            }
            else if (!name.Equals(Urls, StringComparison.OrdinalIgnoreCase) && HostOption.Find(name) is { } option)
            {
                yield return Spelling.Unknown(name, "a known key", option.Key);
            }
        }
    }

    // Matches typos, PresenceTracker, and dotted keys such as Presence.NodePort.
    private static bool ResemblesSection(string letters, bool isSection) =>
        (
            letters.StartsWith("presence", StringComparison.Ordinal)
            && letters["presence".Length..] is var rest
            && (rest == "tracker" || HostOption.Find(rest) is not null)
        ) || (isSection && Spelling.Distance(letters, "presence") <= 2);

    private static IEnumerable<string> WithLineNumbers(List<ConfigurationFault> errors, string file)
    {
        var lines = LinesOf(Encoding.UTF8.GetBytes(File.ReadAllText(file)));
        return errors.Select(fault =>
            $"{fault with { Source = lines.TryGetValue(fault.Key, out var line) ? $"{file}, line {line}" : file }}"
        );
    }

    /// <summary>Maps each member's colon-separated path to its line number.</summary>
    private static Dictionary<string, int> LinesOf(ReadOnlySpan<byte> json)
    {
        var lines = new Dictionary<string, int>(StringComparer.OrdinalIgnoreCase);
        var reader = new Utf8JsonReader(json, new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        var names = new Stack<string>();
        var (line, counted) = (1, 0);
        while (reader.Read())
        {
            if (reader.TokenType != JsonTokenType.PropertyName)
            {
                continue;
            }

            line += json[counted..(int)reader.TokenStartIndex].Count((byte)'\n');
            counted = (int)reader.TokenStartIndex;
            while (names.Count >= reader.CurrentDepth)
                names.Pop();
            names.Push(reader.GetString()!);
            lines[string.Join(':', names.Reverse())] = line;
        }

        return lines;
    }
}
