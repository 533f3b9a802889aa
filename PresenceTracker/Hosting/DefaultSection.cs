using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using PresenceTracker.Configuration;

namespace PresenceTracker.Hosting;

/// <summary>
/// The <c>Presence</c> section, which configures a hosted node unless the application passes or binds a section itself. The application
/// may use that name for its own settings, so errors stop startup only if the section is clearly meant for the node.
/// </summary>
internal static partial class DefaultSection
{
    public const string Name = "Presence";

    private const int KeysLoggedMax = 10;

    // Ignoring these would leave a node outside its cluster, or a test inside one.
    private static readonly string[] ClusterKeys = ["node-", "seeds", "discovery.", NodeSection.InMemory];

    // Ignoring these would leave a node open, if other machines can reach it.
    private static readonly string[] SecurityKeys = [NodeSection.Token, "tls."];

    /// <summary>Returns a copy with the section's values for options not set in code, or the original if it is ignored.</summary>
    public static PresenceTrackerOptions Apply(PresenceTrackerOptions options, IConfiguration configuration, ILogger logger)
    {
        WarnOfSimilarSections(options, configuration, logger);
        var merged = options.Copy();
        List<ConfigurationFault> unknown = [];
        var values = new SectionSource(NodeSection.Names, merged.SectionFaults, unknown) { Skips = options.IsSetInCode }
            .Read(configuration.GetSection(Name))
            .FindAll(value => !value.IsBlank || EmptySecret.Matches(value));
        NodeSection.Apply(values, merged);

        // If isForNode, errors in the section stop startup later. Otherwise it may belong to the application, and is ignored if it is
        // invalid or has unknown keys and no options. Many services have a "Token", so that key alone does not count as an option.
        var hasOptions = values.Exists(value => value.Key != NodeSection.Token);
        var isForNode =
            Has(ClusterKeys) || (unknown.Count == 0 && (hasOptions || values.Count == 0)) || (Has(SecurityKeys) && IsReachable(options));
        var errors = isForNode ? [] : merged.Faults();
        if (!isForNode && (!errors.IsEmpty || (unknown.Count > 0 && !hasOptions)))
        {
            SectionIgnored(logger, Describe([.. errors, .. unknown]));
            return options;
        }

        if (unknown.Count > 0)
            UnknownKeysIgnored(logger, Describe(unknown), string.Join(", ", values.Select(value => value.Origin)));
        return merged;

        bool Has(string[] prefixes) => values.Exists(value => prefixes.Any(key => value.Key.StartsWith(key, StringComparison.Ordinal)));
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

    /// <summary>Whether other machines can reach the node. HOCON can override the address that it listens on.</summary>
    private static bool IsReachable(PresenceTrackerOptions options) =>
        options.Transport is not null
        || !Contradictions.IsLoopback(options.NodeHost)
        || (options.Faults().IsEmpty && !Contradictions.IsLoopback(options.Read().Config.GetString(PresenceConfig.BindHost)));

    private static string Describe(List<ConfigurationFault> faults) =>
        string.Join("; ", faults.Take(KeysLoggedMax)) + (faults.Count > KeysLoggedMax ? $"; and {faults.Count - KeysLoggedMax} more" : "");

    [LoggerMessage(
        1005,
        LogLevel.Warning,
        "The presence tracker ignores unknown keys in the configuration section 'Presence': {Unknown}. It uses these keys: {Used}"
    )]
    private static partial void UnknownKeysIgnored(ILogger logger, string unknown, string used);

    [LoggerMessage(
        1006,
        LogLevel.Warning,
        "The presence tracker ignores the configuration section 'Presence', which appears to belong to the application. "
            + "To read another section instead, pass it to AddPresenceTracker. Details: {Details}"
    )]
    private static partial void SectionIgnored(ILogger logger, string details);

    [LoggerMessage(
        1120,
        LogLevel.Warning,
        "The presence tracker does not read the configuration section '{Section}', so it ignores {Keys}. "
            + "Rename the section to 'Presence', or pass it to AddPresenceTracker."
    )]
    private static partial void SimilarSectionIgnored(ILogger logger, string section, string keys);
}
