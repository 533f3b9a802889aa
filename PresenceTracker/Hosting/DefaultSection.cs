using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;

namespace PresenceTracker.Hosting;

/// <summary>
/// The <c>Presence</c> section, which configures a hosted node unless the application passes another. An unknown key in it is an error.
/// </summary>
internal static partial class DefaultSection
{
    public const string Name = "Presence";

    private const int KeysLoggedMax = 10;

    private const string OwnSectionAdvice =
        "a known option. If this section belongs to your application, pass the tracker another, "
        + "as in AddPresenceTracker(builder.Configuration.GetSection(\"PresenceNode\"))";

    /// <summary>Returns a copy with the section's values for options not set in code. The start reports its errors.</summary>
    public static PresenceTrackerOptions Apply(PresenceTrackerOptions options, IConfiguration configuration, ILogger logger)
    {
        WarnOfSimilarSections(options, configuration, logger);
        var merged = options.Copy();
        var source = new SectionSource(NodeSection.Names, merged.SectionFaults)
        {
            Skips = options.IsSetInCode,
            Expected = OwnSectionAdvice,
        };
        NodeSection.Apply(
            source.Read(configuration.GetSection(Name)).FindAll(value => !value.IsBlank || EmptySecret.Matches(value)),
            merged
        );
        return merged;
    }

    /// <summary>
    /// Applies only <c>Presence:InMemory</c>, so that tests can set it even if the application reads its options from another section.
    /// </summary>
    public static PresenceTrackerOptions ApplyInMemory(PresenceTrackerOptions options, IConfiguration configuration)
    {
        var merged = options.Copy();
        var source = new SectionSource(new OptionNames([NodeSection.InMemory]), faults: []) { Skips = options.IsSetInCode };
        NodeSection.Apply(source.Read(configuration.GetSection(Name)).FindAll(value => !value.IsBlank), merged);
        return merged;
    }

    /// <summary>Options that are set in code cause no warning, because the application may have read them from that section.</summary>
    private static void WarnOfSimilarSections(PresenceTrackerOptions options, IConfiguration configuration, ILogger logger)
    {
        foreach (var section in configuration.GetChildren())
        {
            if (section.Key.Length == Name.Length || !section.Key.StartsWith(Name, StringComparison.OrdinalIgnoreCase))
                continue;

            var values = new SectionSource(NodeSection.Names, faults: []) { Skips = options.IsSetInCode }.Read(section);
            var isOwnName = Spelling.Letters(section.Key).Equals(nameof(PresenceTracker), StringComparison.OrdinalIgnoreCase);
            if (values.Exists(value => !value.IsBlank && (isOwnName || value.Key != NodeSection.Token)))
                SimilarSectionIgnored(logger, section.Key, string.Join(", ", values.Take(KeysLoggedMax).Select(value => value.Origin)));
        }
    }

    [LoggerMessage(
        1120,
        LogLevel.Warning,
        "The presence tracker does not read the configuration section '{Section}', so it ignores {Keys}. "
            + "Rename the section to 'Presence', or pass it to AddPresenceTracker."
    )]
    private static partial void SimilarSectionIgnored(ILogger logger, string section, string keys);
}
