using System.Formats.Tar;

namespace PresenceTracker.Tests.Support;

/// <summary>A copy of the Host in a temporary folder, with its own settings. Disposing it deletes the folder.</summary>
internal sealed class HostFolder : IDisposable
{
    private static readonly string Original = typeof(global::PresenceTracker.Host.HostProgram).Assembly.Location;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("presence-host-");

    /// <param name="settings">The content of the settings file.</param>
    /// <param name="file">The name of the settings file. The bundled appsettings.json is kept, unless this replaces it.</param>
    public HostFolder(string settings, string file = "appsettings.Production.json")
    {
        var name = Path.GetFileNameWithoutExtension(Original);
        foreach (var part in Directory.EnumerateFiles(Path.GetDirectoryName(Original)!))
        {
            // Copy the Host's own files, because the runtime would follow a link and use the original folder.
            if (Path.GetFileName(part).StartsWith(name + ".", StringComparison.Ordinal) || Path.GetFileName(part) == "appsettings.json")
            {
                File.Copy(part, PathOf(Path.GetFileName(part)));
            }
            else if (Path.GetExtension(part) == ".dll")
            {
                File.CreateSymbolicLink(PathOf(Path.GetFileName(part)), part);
            }
        }

        // The native SQLite library.
        Directory.CreateSymbolicLink(PathOf("runtimes"), Path.Combine(Path.GetDirectoryName(Original)!, "runtimes"));
        _folder.CreateSubdirectory("wwwroot");
        File.WriteAllText(PathOf(file), settings);
    }

    /// <summary>The Host of a released version, with today's third-party packages.</summary>
    public static HostFolder OfRelease(string version)
    {
        var folder = new HostFolder("{}");
        using var unpacked = Releases.OpenHost(version);
        using var archive = new TarReader(unpacked);
        while (archive.GetNextEntry() is { } entry)
        {
            // Keep today's list of dependencies, because a newer package can have other assemblies.
            if (entry.Name.EndsWith(".deps.json", StringComparison.Ordinal))
                continue;

            // Delete the link first, so that extraction does not overwrite the current build.
            File.Delete(folder.PathOf(entry.Name));
            entry.ExtractToFile(folder.PathOf(entry.Name), overwrite: false);
        }

        folder.AddDependency("DnsClient.dll");
        return folder;
    }

    public string Program => PathOf(Path.GetFileName(Original));

    public string PathOf(string file) => Path.Combine(_folder.FullName, file);

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>Lets the runtime load an assembly that the release needs, but today's Host does not list.</summary>
    private void AddDependency(string file)
    {
        var path = Path.ChangeExtension(Program, ".deps.json");
        var own = $"\"{Path.GetFileName(Program)}\":";
        File.WriteAllText(path, File.ReadAllText(path).Replace(own, $"\"{file}\": {{}}, {own}", StringComparison.Ordinal));
    }
}
