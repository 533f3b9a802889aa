using PresenceTracker.Configuration;
using PresenceTracker.Configuration.Hocon;
using PresenceTracker.Host.Http;

namespace PresenceTracker.Host.Settings;

/// <summary>Finds mistakes in ASP.NET Core's own settings, which it would ignore or reject without naming the key.</summary>
internal static class FrameworkSettings
{
    private const string Logging = "Logging";
    private const string LogLevelSection = "LogLevel";

    private static readonly string[] Sections = [Logging, "Kestrel", "AllowedHosts"];

    private static readonly (string? Section, string[] Names)[] Known =
    [
        (null, Sections),
        (Logging, [LogLevelSection]),
        ("Kestrel", ["Endpoints", "Certificates"]),
    ];

    /// <summary>Finds the sections of a HOCON file that are meant for ASP.NET Core, which does not read that file.</summary>
    public static IEnumerable<string> FindSectionsIn(HoconDocument document) =>
        from name in document.Config.Root?.GetObject()?.Items.Keys.AsEnumerable() ?? []
        where Nearest(name, Sections) is not null
        select $"{name}: move this section from the HOCON file to appsettings.json, or to a --config file with the extension .json";

    /// <summary>Finds keys in a settings file that are close to a known key.</summary>
    public static IEnumerable<ConfigurationFault> FindMisspelledKeys(IConfigurationProvider file) =>
        from known in Known
        from name in file.GetChildKeys([], known.Section)
            .Distinct(StringComparer.OrdinalIgnoreCase)
            .Except(known.Names, StringComparer.OrdinalIgnoreCase)
        let suggestion = Nearest(name, known.Names)
        where suggestion is not null
        select Spelling.Unknown(known.Section is null ? name : $"{known.Section}:{name}", "a known key", suggestion);

    /// <summary>Finds unknown log levels, and levels that are set without a category.</summary>
    public static IEnumerable<string> ValidateLogLevels(IConfiguration configuration)
    {
        foreach (var (key, text) in configuration.GetSection(Logging).AsEnumerable().Where(setting => !string.IsNullOrEmpty(setting.Value)))
        {
            var names = key.Split(':');
            if (IsLogLevelSection(names[^1]))
            {
                yield return $"{key} {text}: expected a level for each category, such as {key}:Default";
            }
            else if (names is [.., var section, _] && IsLogLevelSection(section) && !Enum.TryParse<LogLevel>(text, ignoreCase: true, out _))
            {
                yield return $"{key} {text}: expected {string.Join(", ", Enum.GetNames<LogLevel>())}";
            }
        }
    }

    public static IEnumerable<string> FindMissingCertificates(IConfiguration configuration) =>
        from certificate in configuration.GetSection("Kestrel:Certificates").GetChildren().Concat(EndpointCertificates(configuration))
        let file = RenewedCertificate.PathOf(certificate["Path"])
        where file is not null && !File.Exists(file)
        select $"{certificate.Path}:Path {file}: the file does not exist";

    /// <summary>
    /// Makes an empty environment variable fall back to the log level in the settings files. Without a level, ASP.NET Core logs every
    /// request, including the API key that browsers put in the URL.
    /// </summary>
    public static void IgnoreEmptyLogLevels(IConfigurationRoot configuration)
    {
        foreach (var (key, _) in configuration.GetSection(Logging).AsEnumerable().Where(setting => setting.Value is "").ToList())
        {
            configuration[key] = configuration
                .Providers.Select(source => source.TryGet(key, out var text) ? text : null)
                .LastOrDefault(text => !string.IsNullOrEmpty(text));
        }
    }

    private static string? Nearest(string name, string[] known) =>
        known.Select(other => Spelling.Nearest(name, [(other, other)], other.Length / 5)).FirstOrDefault(near => near is not null);

    private static IEnumerable<IConfigurationSection> EndpointCertificates(IConfiguration configuration) =>
        configuration.GetSection("Kestrel:Endpoints").GetChildren().Select(endpoint => endpoint.GetSection("Certificate"));

    private static bool IsLogLevelSection(string name) => name.Equals(LogLevelSection, StringComparison.OrdinalIgnoreCase);
}
