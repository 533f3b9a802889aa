using Microsoft.Extensions.Configuration;

namespace PresenceTracker.Configuration;

/// <summary>Reads the options of the client endpoints from configuration, with the same spellings and formats as the node's.</summary>
/// <param name="configuration">Null to read nothing.</param>
internal sealed class HubSection(IConfiguration? configuration = null)
{
    private const string Path = "Presence:Hub";

    public static bool Contains(string path) => path.StartsWith($"{Path}:", StringComparison.OrdinalIgnoreCase);

    /// <summary>Sets each public property that has a value in the section.</summary>
    /// <returns>The invalid values and unknown keys.</returns>
    public List<ConfigurationFault> ApplyTo(object options)
    {
        List<ConfigurationFault> errors = [];
        if (configuration is null)
            return errors;

        var names = new OptionNames(options.GetType().GetProperties().Select(property => property.Name));
        var values = new SectionSource(names, errors).Read(Path, SectionSource.EntriesOf(configuration.GetSection(Path)));
        var reader = new SettingsReader(key => values.Find(value => value.Key == key && !value.IsBlank), errors);
        reader.SetProperties(options, keyOf: property => property);
        return errors;
    }
}
