using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace PresenceTracker.Configuration;

/// <summary>Reads the options of the client endpoints from configuration, with the same spellings and formats as the node's.</summary>
/// <param name="configuration">Null to read nothing.</param>
internal sealed partial class HubSection(IConfiguration? configuration = null, ILogger<HubSection>? logger = null)
{
    private const string Path = "Presence:Hub";

    private bool _hasWarned;

    public static bool Contains(string path) => path.StartsWith($"{Path}:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Sets each public property that has a value in the section.</summary>
    /// <returns>The invalid values.</returns>
    public List<ConfigurationFault> ApplyTo(object options)
    {
        List<ConfigurationFault> errors = [];
        if (configuration is null)
            return errors;

        List<ConfigurationFault> unknown = [];
        var properties = options.GetType().GetProperties();
        var values = new SectionSource(new OptionNames(properties.Select(property => property.Name)), errors, unknown).Read(
            Path,
            SectionSource.EntriesOf(configuration.GetSection(Path))
        );
        var reader = new SettingsReader(key => values.Find(value => value.Key == key && !value.IsBlank), errors);
        foreach (var property in properties)
        {
            if (reader.OfType(property.Name, property.PropertyType) is { } value)
                property.SetValue(options, value);
        }

        // Not an error, because the application may keep settings of its own in this section.
        if (unknown.Count > 0 && logger is not null && !Interlocked.Exchange(ref _hasWarned, true))
            UnknownKeysIgnored(logger, string.Join("; ", unknown));
        return errors;
    }

    [LoggerMessage(3044, LogLevel.Warning, "Unknown keys in the configuration section 'Presence:Hub' are ignored: {Unknown}")]
    private static partial void UnknownKeysIgnored(ILogger logger, string unknown);
}
