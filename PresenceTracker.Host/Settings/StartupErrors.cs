using PresenceTracker.Configuration;
using PresenceTracker.Errors;

namespace PresenceTracker.Host.Settings;

/// <summary>Formats configuration errors, and adds the Host option that corresponds to each library setting.</summary>
internal static class StartupErrors
{
    private const string Presence = "presence.";

    private static readonly Dictionary<string, HostOption> OptionsByLibraryKey = new()
    {
        [nameof(PresenceTrackerOptions.HoconFile)] = HostOption.Config,
        [PresenceConfig.BindHost] = HostOption.NodeHost,
        [PresenceConfig.BindPort] = HostOption.NodePort,
        [PresenceConfig.PublicHost] = HostOption.NodePublicHost,
        [PresenceConfig.PublicPort] = HostOption.NodePublicPort,
    };

    public static HostStartException From(NodeStartException error)
    {
        // If the address came from the HOCON file instead, the exception already names that file's keys.
        var isFromOptions = error.Option.Contains(nameof(PresenceTrackerOptions.NodePort), StringComparison.Ordinal);
        var options = isFromOptions ? $"{HostOption.NodeHost.Spellings}, {HostOption.NodePort.Spellings}" : error.Option;
        return new HostStartException($"Failed to listen on {error.Value} (options: {options}): {error.Fault}");
    }

    /// <summary>Describes an invalid value of one of the program's own options.</summary>
    public static string Of(SettingValue value, string shown, string expected)
    {
        // Arguments and PRESENCE_ variables arrive under the option's key. Other origins keep the user's spelling.
        var option = HostOption.Find(value.Key)!;
        var origin = value.Origin == option.Key ? option.Argument : value.Origin;

        // A URL can have a secret in its user name or query, and that of a webhook in its path too.
        var mayBeSecret = shown.AsSpan().ContainsAny(option == HostOption.WebhookUrl ? "@?/" : "@?");
        return $"{origin} {(mayBeSecret ? SettingsReader.Hidden : shown)}: expected {expected}";
    }

    public static string OfEmptySecret(SettingValue secret) =>
        $"{HostOption.Find(secret.Key)!.Spellings} is empty: set a value, or remove the option";

    /// <summary>Formats an error as one line, with its location if it is in a file, and otherwise with its option.</summary>
    public static string Of(ConfigurationFault error)
    {
        var isTrackerKey = error.Key.StartsWith(Presence, StringComparison.Ordinal);
        if (error.Source is not null && isTrackerKey && FindHostOnlyOption(error.Key) is { } hostOption)
        {
            return $"{error}; set this with {hostOption.Argument}, {hostOption.Variable} or appsettings.json";
        }

        var option = OptionsByLibraryKey.GetValueOrDefault(error.Key)
            ?? HostOption.All.FirstOrDefault(option => Presence + option.Name == error.Key);
        return error.Source is null && option is not null ? $"{error} (option: {option.Spellings})" : $"{error}";
    }

    /// <summary>
    /// Finds the Host-only option that a HOCON key was meant to set, because HOCON holds only the tracker's settings. For a section,
    /// returns its first option.
    /// </summary>
    private static HostOption? FindHostOnlyOption(string key) =>
        HostOption
            .All.Where(option => ReferenceSetting.Find(option.Name) is null)
            .FirstOrDefault(option =>
                Spelling.Letters(Presence + option.Name) == Spelling.Letters(key)
                || option.Name.StartsWith($"{key}."[Presence.Length..], StringComparison.OrdinalIgnoreCase)
            );
}

/// <summary>The program cannot start with the given settings. The message is intended for the operator.</summary>
internal sealed class HostStartException(string message) : Exception(message);
