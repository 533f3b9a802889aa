namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>
/// A fixture with the NuGet packages of the current build, and the user programs built from them. Each is created on first use.
/// </summary>
public sealed class PackageFolder : IDisposable
{
    // A placeholder for the URL that a publisher would set.
    internal const string RepositoryUrl = "https://git.example/presence.git";

    // The build configuration of the tests, such as Debug.
    private static readonly string Configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("presence-packages-");
    private readonly Lazy<Task<string>> _packed;
    private readonly Lazy<Task<UserPrograms>> _programs;

    public PackageFolder()
    {
        _packed = new Lazy<Task<string>>(PackAsync);
        _programs = new Lazy<Task<UserPrograms>>(async () =>
            await UserPrograms.FromPackagesAsync(_folder.CreateSubdirectory("users").FullName, await PackedAsync())
        );
    }

    public void Dispose() => _folder.Delete(recursive: true);

    /// <returns>The folder that contains the packages.</returns>
    internal Task<string> PackedAsync() => _packed.Value;

    internal Task<UserPrograms> ProgramsAsync() => _programs.Value;

    /// <summary>Runs MSBuild targets in a fixed order, to reproduce one interleaving of a parallel build.</summary>
    /// <returns>The folder that contains the resulting packages.</returns>
    internal async Task<string> BuildInOrderAsync(params (string Project, string Target)[] steps)
    {
        var folder = _folder.CreateSubdirectory("in-order");
        var order = Path.Combine(folder.FullName, "order.proj");
        await File.WriteAllTextAsync(
            order,
            $"<Project><Target "
                + $"Name=\"Go\">{string.Concat(steps.Select(step => $"<MSBuild Projects=\"{PathOf(step.Project)}\" Targets=\"{step.Target}\" />"))}</Target></Project>"
        );
        await ConsoleProcess.ExecuteAsync(
            "dotnet",
            "msbuild",
            order,
            "-t:Go",
            "-m:1",
            $"-p:Configuration={Configuration}",
            "-p:NoBuild=true",
            "-p:BuildingSolutionFile=true",
            $"-p:PackageOutputPath={folder.FullName}",
            "-nodeReuse:false",
            "-nologo",
            "-v:q"
        );
        return folder.FullName;

        static string PathOf(string project) => Path.Combine(Repository.Root, project, $"{project}.csproj");
    }

    private async Task<string> PackAsync()
    {
        var folder = _folder.CreateSubdirectory("packed").FullName;
        await ConsoleProcess.ExecuteAsync(
            "dotnet",
            "pack",
            Path.Combine(Repository.Root, "PresenceTracker.sln"),
            "--no-build",
            "-c",
            Configuration,
            "-o",
            folder,
            $"-p:RepositoryUrl={RepositoryUrl}",
            "-nodeReuse:false",
            "--nologo",
            "-v",
            "q"
        );
        return folder;
    }
}
