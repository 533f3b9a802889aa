using Microsoft.Extensions.Configuration.Json;
using PresenceTracker.Configuration.Hocon;

namespace PresenceTracker.Host.Settings;

/// <summary>Reads the sections of ASP.NET Core, such as <c>Logging</c>, from a HOCON file that is written as JSON.</summary>
internal sealed class FrameworkSectionsSource : JsonConfigurationSource
{
    /// <summary>Finds the sections of a HOCON file that are meant for ASP.NET Core, but are misspelled or not in a JSON file.</summary>
    public static IEnumerable<string> FindIgnored(HoconDocument? document, IConfigurationRoot configuration)
    {
        var applied = configuration.Providers.OfType<Provider>().SelectMany(file => file.GetChildKeys([], parentPath: null));
        IEnumerable<string> sections = document?.Config.Root?.GetObject()?.Items.Keys.AsEnumerable() ?? [];
        return sections.Where(FrameworkSettings.ResemblesSection).Except(applied, StringComparer.OrdinalIgnoreCase);
    }

    public override IConfigurationProvider Build(IConfigurationBuilder builder) => new Provider(this);

    private sealed class Provider(JsonConfigurationSource source) : JsonConfigurationProvider(source)
    {
        public override void Load(Stream stream)
        {
            try
            {
                base.Load(stream);
            }
            catch (FormatException)
            {
                // The file uses more of HOCON's syntax than JSON has. FindIgnored reports the sections that are lost.
                return;
            }

            Data = Data.Where(setting => FrameworkSettings.IsSection(setting.Key.Split(':')[0]))
                .ToDictionary(StringComparer.OrdinalIgnoreCase);
        }
    }
}
