using System.Formats.Tar;
using System.IO.Compression;
using System.Reflection;
using System.Runtime.Loader;

namespace PresenceTracker.Benchmarks.Processes;

/// <summary>Runs benchmark code with the libraries of an archived release.</summary>
internal sealed class ReleaseContext : AssemblyLoadContext
{
    public const string Current = "current";

    private readonly string _folder;

    private ReleaseContext(string version)
    {
        var archive = Path.Combine(PublishedHost.RepositoryRoot(), "PresenceTracker.Tests/Data/Releases", $"{version}-host.tar.gz");
        using var tar = new GZipStream(File.OpenRead(archive), CompressionMode.Decompress);
        _folder = Directory.CreateDirectory(Path.Combine(AppContext.BaseDirectory, version)).FullName;
        TarFile.ExtractToDirectory(tar, _folder, overwriteFiles: true);
    }

    /// <param name="program">A public static method of this assembly that returns a task.</param>
    public static Task RunAsync(string version, Delegate program, params object?[] arguments)
    {
        if (version == Current)
            return (Task)program.DynamicInvoke(arguments)!;

        var copy = new ReleaseContext(version).LoadFromAssemblyPath(typeof(ReleaseContext).Assembly.Location);
        return (Task)copy.GetType(program.Method.DeclaringType!.FullName!)!.GetMethod(program.Method.Name)!.Invoke(null, arguments)!;
    }

    // Akka.NET is loaded here too, because it looks up the library's types by name.
    protected override Assembly? Load(AssemblyName assemblyName) =>
        new[] { _folder, AppContext.BaseDirectory }
            .Select(folder => Path.Combine(folder, $"{assemblyName.Name}.dll"))
            .FirstOrDefault(File.Exists)
            is { } path
        && !assemblyName.Name!.StartsWith("Microsoft.", StringComparison.Ordinal)
            ? LoadFromAssemblyPath(path)
            : null;
}
