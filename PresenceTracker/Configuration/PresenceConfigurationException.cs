namespace PresenceTracker.Configuration;

/// <summary>
/// Thrown when the configuration is invalid. Nothing was started. Lists every invalid setting, so you can fix them all at once.
/// </summary>
public sealed class PresenceConfigurationException(ImmutableArray<ConfigurationFault> faults)
    : PresenceException("Invalid presence configuration: " + string.Join("; ", faults))
{
    internal PresenceConfigurationException(string key, string value, string allowed)
        : this([new ConfigurationFault(key, value, allowed)]) { }

    /// <summary>The invalid settings.</summary>
    public ImmutableArray<ConfigurationFault> Faults { get; } = faults;

    /// <summary>Returns the type and the message. The stack trace is omitted, because the message names the settings to fix.</summary>
    public override string ToString() => $"{GetType()}: {Message}";
}

/// <summary>Describes one invalid setting.</summary>
/// <param name="Key">The full key, for example <c>presence.shards</c>.</param>
/// <param name="Value">The configured value.</param>
/// <param name="Allowed">A description of the valid values.</param>
public sealed record ConfigurationFault(string Key, string Value, string Allowed)
{
    /// <summary>The file and line that contain the setting; null if it does not come from a file.</summary>
    public string? Source { get; init; }

    public override string ToString() => $"{(Source is null ? "" : $"{Source}: ")}{Key} = {Value}: expected {Allowed}";
}
