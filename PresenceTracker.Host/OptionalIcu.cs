using System.Globalization;
using System.Runtime.InteropServices;

namespace PresenceTracker.Host;

/// <summary>
/// Uses ICU, the library that sorts names, only where it is installed. .NET ends a process that needs ICU and cannot load it, so the Host
/// is built with invariant globalization.
/// </summary>
internal static class OptionalIcu
{
    // The versions that .NET looks for on Linux.
    private const int VersionMin = 60;
    private const int VersionMax = 90;

    /// <summary>Must run before the first use of a culture, because .NET reads the switch only once.</summary>
    public static void EnableIfInstalled()
    {
        if (!IsInstalled())
            return;

        AppContext.SetSwitch("System.Globalization.Invariant", false);

        // Logs and settings must not follow the machine's language.
        CultureInfo.DefaultThreadCurrentCulture = CultureInfo.DefaultThreadCurrentUICulture = CultureInfo.InvariantCulture;
    }

    // macOS includes ICU, and on Windows .NET falls back to NLS by itself.
    private static bool IsInstalled() =>
        OperatingSystem.IsWindows()
        || OperatingSystem.IsMacOS()
        || Enumerable
            .Range(VersionMin, VersionMax - VersionMin + 1)
            .Any(version => NativeLibrary.TryLoad("libicui18n.so." + version, out _));
}
