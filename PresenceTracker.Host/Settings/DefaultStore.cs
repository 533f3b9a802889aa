using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using PresenceTracker.Configuration;

namespace PresenceTracker.Host.Settings;

/// <summary>Chooses the SQLite file of a server without <c>--store</c>: one for each cluster name and node, in the state folder.</summary>
internal static partial class DefaultStore
{
    private const string FolderName = "presence-tracker";
    private const int NameLengthMax = 48;

    /// <summary>Creates the folder, and returns the path of the file.</summary>
    /// <exception cref="HostStartException">There is no writable state folder.</exception>
    public static string Prepare(HostSettings settings)
    {
        var folder = FindFolder() ?? throw Unusable("this user has no home folder");
        try
        {
            if (OperatingSystem.IsWindows())
                Directory.CreateDirectory(folder);
            else
                Directory.CreateDirectory(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
            File.Create(Path.Combine(folder, Path.GetRandomFileName()), bufferSize: 1, FileOptions.DeleteOnClose).Dispose();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw Unusable($"the folder {folder} is not writable");
        }

        return Path.Combine(folder, FileNameOf(settings));
    }

    /// <summary>If the file has yet to be created, returns the files of the same cluster that other addresses have left.</summary>
    public static string[] FindOthers(string path)
    {
        var cluster = Path.GetFileName(path).Split('.')[0];
        return File.Exists(path) ? [] : [.. Directory.GetFiles(Path.GetDirectoryName(path)!, $"{cluster}.*.db").Order()];
    }

    /// <summary>The name is the same after a restart, and differs between the servers that run on one machine.</summary>
    public static string FileNameOf(HostSettings settings)
    {
        var options = new PresenceTrackerOptions();
        settings.ApplyTo(options);
        var node = options.Read();
        var (host, port) = (node.Config.GetString(PresenceConfig.BindHost), node.Config.GetInt(PresenceConfig.BindPort));

        // A node without a fixed port of its own is identified by its HTTP address.
        if (!node.HasConfiguredPort || port == 0)
        {
            var http = BindingAddress.Parse(settings.FirstServedUrl);
            (host, port) = (http.Host, http.Port);
        }

        var isDefaultHost = host is "127.0.0.1" or "localhost" or "0.0.0.0" or "::" or "[::]" or "*" or "+";
        return $"{Escape(node.Settings.ClusterName)}.{(isDefaultHost ? "" : $"{Escape(host)}.")}{port}.db";
    }

    // systemd sets STATE_DIRECTORY, and so does the container image. The others follow the XDG Base Directory Specification.
    private static string? FindFolder()
    {
        if (Absolute(Environment.GetEnvironmentVariable("STATE_DIRECTORY")?.Split(Path.PathSeparator)[0]) is { } ofService)
            return ofService;

        var ofUser = Absolute(Environment.GetEnvironmentVariable("XDG_STATE_HOME"))
            ?? Absolute(
                OperatingSystem.IsWindows() || OperatingSystem.IsMacOS()
                    ? PathOf(Environment.SpecialFolder.LocalApplicationData)
                    : Path.Combine(PathOf(Environment.SpecialFolder.UserProfile), ".local", "state")
            );
        return ofUser is null ? null : Path.Combine(ofUser, FolderName);

        static string? Absolute(string? path) => path is not null && Path.IsPathFullyQualified(path) ? path : null;

        static string PathOf(Environment.SpecialFolder folder) =>
            Environment.GetFolderPath(folder, Environment.SpecialFolderOption.DoNotVerify);
    }

    // The hash keeps names apart that differ only in case, or in what was replaced or cut off.
    private static string Escape(string name)
    {
        var safe = UnsafeCharacter().Replace(name.ToLowerInvariant(), "_");
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, 4);
        return safe == name && safe.Length <= NameLengthMax ? safe : $"{safe[..Math.Min(safe.Length, NameLengthMax)]}~{hash}";
    }

    private static HostStartException Unusable(string cause) =>
        new(
            $"Failed to create the store for bans and last-seen times, because {cause}. Pass {HostOption.Store.Argument} FILE with a "
                + $"writable path or a PostgreSQL URL, or {HostOption.Store.Argument} {StoreOption.None} to keep them only in memory"
        );

    [GeneratedRegex("[^a-z0-9_-]")]
    private static partial Regex UnsafeCharacter();
}
