using System.Formats.Tar;
using System.Reflection;

namespace PresenceTracker.Benchmarks.Comparisons;

/// <summary>Builds the working tree's benchmarks with the product of another commit, so that only the product differs.</summary>
internal static class ReferenceBuild
{
    private const string Project = "PresenceTracker.Benchmarks";

    /// <param name="folder">An empty folder.</param>
    /// <returns>The path of the benchmarks' DLL.</returns>
    public static async Task<string> CreateAsync(string commit, string folder, CancellationToken cancellation)
    {
        var (archive, project) = (Path.Combine(folder, "sources.tar"), Path.Combine(folder, Project));
        await Repository.GitAsync("archive", "--output", archive, commit, "--", ".", $":!{Project}");
        await TarFile.ExtractToDirectoryAsync(archive, folder, overwriteFiles: false, cancellation);
        CopySources(new DirectoryInfo(Path.Combine(Repository.Root, Project)), Directory.CreateDirectory(project));

        var configuration = typeof(ReferenceBuild).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        var output = Path.Combine(project, "bin");
        return await DotnetCommand.RunAsync(["build", project, "-c", configuration, "-o", output, "-v", "q", "--nologo"], cancellation) == 0
            ? Path.Combine(output, $"{Project}.dll")
            : throw new CommandFailedException($"Failed to build the benchmarks with commit {commit}. It may lack an API that they use.");
    }

    private static void CopySources(DirectoryInfo from, DirectoryInfo to)
    {
        foreach (var file in from.EnumerateFiles())
            file.CopyTo(Path.Combine(to.FullName, file.Name));
        foreach (var folder in from.EnumerateDirectories().Where(folder => folder.Name is not ("bin" or "obj")))
            CopySources(folder, to.CreateSubdirectory(folder.Name));
    }
}
