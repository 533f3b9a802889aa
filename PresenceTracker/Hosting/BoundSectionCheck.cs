using System.Globalization;
using System.Reflection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using PresenceTracker.Configuration;

namespace PresenceTracker.Hosting;

/// <summary>
/// Checks our options after the application has bound them with <c>services.Configure&lt;TOptions&gt;(section)</c>. .NET's binder reads
/// <c>30</c> as 30 days, and silently skips a list written as text.
/// </summary>
/// <remarks>
/// .NET does not reveal which section was bound, so all of them are searched. A duration is an error if the options hold .NET's reading of
/// it and our parser (<c>TimeText</c>) disagrees. A skipped list leaves no trace in the options, so it causes only a warning.
/// </remarks>
/// <param name="services">Resolved late, because the logger factory depends on options too.</param>
internal sealed partial class BoundSectionCheck<TOptions>(IServiceProvider services) : IValidateOptions<TOptions>
    where TOptions : class
{
    private static readonly bool IsPresenceOptions = typeof(TOptions)
        .Assembly.GetName()
        .Name!.StartsWith(nameof(PresenceTracker), StringComparison.Ordinal);

    private static readonly bool IsNodeOptions = typeof(TOptions) == typeof(PresenceTrackerOptions);
    private static readonly PropertyInfo[] Properties = IsPresenceOptions ? typeof(TOptions).GetProperties() : [];

    private static readonly string Advice = IsNodeOptions ? " (AddPresenceTracker(section) accepts every format)" : "";

    private int _hasWarned;

    public ValidateOptionsResult Validate(string? name, TOptions options)
    {
        if (
            !IsPresenceOptions // This runs for the options of other libraries too.
            || !services.GetServices<IOptionsChangeTokenSource<TOptions>>().Any(source => source.Name == name) // Not bound to any section.
            || services.GetService<IConfiguration>() is not { } configuration
        )
        {
            return ValidateOptionsResult.Success;
        }

        if (Interlocked.Exchange(ref _hasWarned, 1) == 0 && services.GetService<ILogger<TOptions>>() is { } logger)
        {
            foreach (var skipped in SkippedLists(configuration, options))
            {
                KeyNotBound(logger, typeof(TOptions).Name, skipped);
            }
        }

        var faults = MisreadDurations(configuration, options).ToList();
        if (options is PresenceTrackerOptions node)
        {
            // The node reports all its errors together when it starts.
            node.SectionFaults.AddRange(faults);
            return ValidateOptionsResult.Success;
        }

        return faults.Count == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(faults.Select(fault => $"{fault}"));
    }

    private static PropertyInfo? PropertyOf(string key) =>
        Array.Find(Properties, property => property.Name.Equals(key, StringComparison.OrdinalIgnoreCase));

    private static IEnumerable<ConfigurationFault> MisreadDurations(IConfiguration configuration, TOptions options) =>
        from entry in configuration.AsEnumerable()
        let bound = PropertyOf(ConfigurationPath.GetSectionKey(entry.Key))?.GetValue(options) as TimeSpan?
        where TimeSpan.TryParse(entry.Value, CultureInfo.InvariantCulture, out var time) && time == bound
        where TimeText.Parse(entry.Value!) != bound
        select new ConfigurationFault(
            entry.Key,
            SettingsReader.Hidden,
            "a duration such as 00:00:30, because .NET reads a plain number as days"
        );

    private static IEnumerable<ConfigurationFault> SkippedLists(IConfiguration configuration, TOptions options) =>
        from entry in configuration.AsEnumerable()
        let property = PropertyOf(ConfigurationPath.GetSectionKey(entry.Key))
        where !DefaultSection.Name.Equals(ConfigurationPath.GetParentPath(entry.Key), StringComparison.OrdinalIgnoreCase) // We read it.
        where entry.Value is { Length: > 0 } && property?.GetValue(options) is ICollection<string> { Count: 0 }
        select new ConfigurationFault(entry.Key, SettingsReader.Hidden, $"a list, with its first element at {property!.Name}:0{Advice}");

    [LoggerMessage(1009, LogLevel.Warning, "services.Configure<{Options}>(section) does not bind this setting: {Setting}")]
    private static partial void KeyNotBound(ILogger logger, string options, ConfigurationFault setting);
}
