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
        var names = new OptionNames(options.GetType().GetProperties().Select(property => property.Name));
        var values = new SectionSource(names, errors, unknown).Read(Path, SectionSource.EntriesOf(configuration.GetSection(Path)));
        var reader = new SettingsReader(key => values.Find(value => value.Key == key && !value.IsBlank), errors);
        reader.SetProperties(options, keyOf: property => property);

        // Not an error, because the application may keep settings of its own in this section.
        if (unknown.Count > 0 && logger is not null && !Interlocked.Exchange(ref _hasWarned, true))
            UnknownKeysIgnored(logger, string.Join("; ", unknown));
        return errors;
    }

    [LoggerMessage(3044, LogLevel.Warning, "Unknown keys in the configuration section 'Presence:Hub' are ignored: {Unknown}")]
    private static partial void UnknownKeysIgnored(ILogger logger, string unknown);
}
