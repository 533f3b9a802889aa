namespace PresenceTracker.Configuration;

/// <summary>Resolves the relative paths in options. A Windows service starts in the Windows folder, which they never mean.</summary>
internal static class RelativePaths
{
    /// <summary>Starts at the working directory or, if that is in the Windows folder, at the application's folder.</summary>
    public static string Resolve(string path) =>
        OperatingSystem.IsWindows()
            ? Resolve(
                path,
                Environment.CurrentDirectory,
                Environment.GetFolderPath(Environment.SpecialFolder.Windows),
                AppContext.BaseDirectory
            )
            : Path.GetFullPath(path);

    public static string Resolve(string path, string workingDirectory, string windowsFolder, string applicationFolder)
    {
        var separator = Path.DirectorySeparatorChar;
        var isInWindowsFolder = (workingDirectory + separator).StartsWith(windowsFolder + separator, StringComparison.OrdinalIgnoreCase);
        return Path.GetFullPath(path, isInWindowsFolder ? applicationFolder : workingDirectory);
    }
}
