using System.Text.RegularExpressions;
using System.Xml.Linq;
using Microsoft.EntityFrameworkCore.Infrastructure;
using PresenceTracker.Tests.Docs;

namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>
/// Builds the manual's programs as a user would: outside the repository, in projects like those of <c>dotnet new</c>. Warnings are errors.
/// </summary>
internal sealed partial class UserPrograms
{
    /// <summary>The program with all components of the manual.</summary>
    public const string Components = "AllComponents";

    private readonly string _folder;
    private readonly Func<string, string> _referenceTo;

    private UserPrograms(string folder, Func<string, string> referenceTo) => (_folder, _referenceTo) = (folder, referenceTo);

    /// <summary>Builds the programs from the packages.</summary>
    public static async Task<UserPrograms> FromPackagesAsync(string folder, string packages)
    {
        var programs = await WithPackagesAsync(folder, packages);
        programs.CreateComponents();
        programs.AddNamesakes("Chat");
        await programs.BuildAsync([.. programs.Create(), Components]);
        return programs;
    }

    /// <summary>An empty folder whose projects can reference the packages.</summary>
    public static async Task<UserPrograms> WithPackagesAsync(string folder, string packages)
    {
        var version = Path.GetFileNameWithoutExtension(Directory.GetFiles(packages, "PresenceTracker.Protocol.*.nupkg").Single())[
            "PresenceTracker.Protocol.".Length..
        ];
        await IsolatePackagesAsync(folder, packages);
        return new UserPrograms(folder, package => $"""<PackageReference Include="{package}" Version="{version}" />""");
    }

    /// <summary>Keeps the projects in a folder from reading or caching our packages anywhere else.</summary>
    /// <param name="source">A folder with our packages; null if the test adds it itself.</param>
    public static async Task IsolatePackagesAsync(string folder, string? source)
    {
        var globalPackages = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");

        // NuGet takes any cached package with the right version. So restore ours into a private folder, where they cannot hide later
        // builds, and use the global cache without the earlier builds that it may have.
        var others = Directory.CreateDirectory(Path.Combine(folder, "other-packages")).FullName;
        foreach (var cached in new DirectoryInfo(globalPackages).EnumerateDirectories())
        {
            if (!cached.Name.StartsWith("presencetracker", StringComparison.Ordinal))
                Directory.CreateSymbolicLink(Path.Combine(others, cached.Name), cached.FullName);
        }

        await File.WriteAllTextAsync(
            Path.Combine(folder, "nuget.config"),
            $"""
            <configuration>
              <config><add key="globalPackagesFolder" value="{folder}/restored" /></config>
              <fallbackPackageFolders><add key="present" value="{others}" /></fallbackPackageFolders>
              <packageSources>{(source is null ? "" : $"<add key='packed' value='{source}' />")}</packageSources>
            </configuration>
            """
        );
    }

    /// <summary>Builds the programs with project references to a clone of the repository, as with a Git submodule.</summary>
    public static async Task<UserPrograms> FromCloneAsync(string folder)
    {
        const string clone = "presence-tracker";
        await ConsoleProcess.ExecuteAsync("git", "clone", "--quiet", Repository.Root, Path.Combine(folder, clone));
        var programs = new UserPrograms(folder, package => $"""<ProjectReference Include="../{clone}/{package}/{package}.csproj" />""");

        // One project is created with the commands from the manual; the others are written to match it.
        var create = ManualProgram.All.Single(program => program.Name == "Chat").Command;
        var reference = Example.All.Single(example => example.Text.StartsWith("dotnet add Chat reference ", StringComparison.Ordinal)).Text;
        await ConsoleProcess.ExecuteAsync("bash", "-c", $"cd '{folder}' && set -e\n{create}\n{reference}");
        await programs.BuildAsync(programs.Create());
        return programs;
    }

    /// <param name="program">The path of its project's folder.</param>
    public ConsoleProcess Start(string program, params string[] arguments) =>
        new(Path.Combine(_folder, program, "bin", "Debug", "net11.0", $"{Path.GetFileName(program)}.dll"), arguments);

    /// <summary>Starts a web program with the settings of <c>dotnet run</c>, and waits until it accepts clients.</summary>
    /// <returns>The process, its URL and its node address.</returns>
    public async Task<(ConsoleProcess Process, string Url, string Node)> ServeAsync(string program, string? seed = null)
    {
        var port = $"{FreePorts.Take()}";
        var url = $"http://127.0.0.1:{FreePorts.Take()}";
        string[] seeds = seed is null ? [] : ["--Presence:Seeds:0", seed];
        var process = Start(
            program,
            [
                "--urls",
                url,
                ReadyNotice.Argument,
                "--Presence:NodePort",
                port,
                .. seeds,
                "--contentRoot",
                Path.Combine(_folder, program),
                "--environment",
                "Development",
            ]
        );
        await process.PrintsAllAsync(["Application started", ReadyNotice.Pattern]);
        return (process, url, $"127.0.0.1:{port}");
    }

    /// <summary>Builds an additional program that references one package.</summary>
    /// <param name="template">The name of a <c>dotnet new</c> template.</param>
    public Task AddAsync(string name, string template, string package, params IEnumerable<(string File, string Text)> files)
    {
        foreach (var (file, text) in files)
            Write(Path.Combine(name, file), text);
        WriteProject(name, template, _referenceTo(package));
        return BuildAsync([name]);
    }

    /// <summary>Builds an additional web program that references our packages, and one other package in a given version.</summary>
    public Task AddAsync(string name, string program, string[] ours, (string Name, string Version) other)
    {
        Write(Path.Combine(name, "Program.cs"), program);
        WriteProject(
            name,
            "web",
            $"""{string.Concat(ours.Select(_referenceTo))}<PackageReference Include="{other.Name}" Version="{other.Version}" />"""
        );
        return BuildAsync([name]);
    }

    /// <inheritdoc cref="FailAsync"/>
    public Task<string> FailToRestoreAsync(string framework, IEnumerable<string> packages)
    {
        // Without framework references, so that the restore downloads no targeting pack.
        Write(
            "Unsupported/Unsupported.csproj",
            $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>{framework}</TargetFramework>
                <DisableImplicitFrameworkReferences>true</DisableImplicitFrameworkReferences>
                <DisableTransitiveFrameworkReferenceDownloads>true</DisableTransitiveFrameworkReferenceDownloads>
              </PropertyGroup>
              <ItemGroup>{string.Concat(packages.Select(_referenceTo))}</ItemGroup>
            </Project>
            """
        );
        return FailAsync("restore", "Unsupported", "-p:NuGetAudit=false");
    }

    /// <summary>Runs a <c>dotnet</c> command that must fail, and returns its output.</summary>
    public Task<string> FailAsync(params string[] arguments) =>
        ConsoleProcess.ExecuteAsync("bash", ["-c", """cd "$0" && ! dotnet "$@" -nodeReuse:false""", _folder, .. arguments]);

    /// <summary>Builds an application of <c>dotnet new blazor</c> with the Auto render mode, named <c>Online</c>.</summary>
    /// <param name="edit">Changes the files of the template, given the folder that contains both projects.</param>
    public async Task AddAutoAsync(Action<string> edit)
    {
        var folder = Path.Combine(_folder, "Online");
        await ConsoleProcess.ExecuteAsync("dotnet", "new", "blazor", "-int", "Auto", "--empty", "--no-https", "--no-restore", "-o", folder);
        foreach (
            var (project, package) in new[] { ("Online", "PresenceTracker.Blazor"), ("Online.Client", "PresenceTracker.Blazor.Client") }
        )
        {
            var file = Path.Combine(folder, project, $"{project}.csproj");
            var text = await File.ReadAllTextAsync(file);
            await File.WriteAllTextAsync(file, text.Replace("</Project>", $"<ItemGroup>{_referenceTo(package)}</ItemGroup></Project>"));
        }

        edit(folder);
        await BuildAsync(["Online/Online"]);
    }

    /// <summary>Copies the TeamChat sample and builds it from the NuGet packages and the npm package, as its README describes.</summary>
    public async Task AddTeamChatAsync()
    {
        CopySources(new DirectoryInfo(Path.Combine(Repository.Root, "samples", "TeamChat")), _folder);
        UsePackageReferences(Path.Combine(_folder, "Server", "Server.csproj"));
        const string usePackedClient = """cd "$0/Web" && npm install --package-lock-only "./$(npm pack --silent "$1")" --prefer-offline""";
        await ConsoleProcess.ExecuteAsync("bash", "-c", usePackedClient, _folder, Repository.Root);
        await BuildAsync(["Server", "Launcher"]);
    }

    /// <summary>Copies the HelpDesk sample, adds or replaces the given files, and builds it from the NuGet packages.</summary>
    public Task AddHelpDeskAsync(params IEnumerable<(string File, string Text)> files)
    {
        const string Name = HelpDeskApplication.Name;
        CopySources(new DirectoryInfo(Path.Combine(Repository.Root, "samples", Name)), Path.Combine(_folder, Name));
        foreach (var (file, text) in files)
            Write(Path.Combine(Name, file), text);
        var program = File.ReadAllText(Path.Combine(_folder, Name, "Program.cs"));
        return AddAsync(Name, program, ["PresenceTracker.SignalR"], ("Microsoft.EntityFrameworkCore.Sqlite", ProductInfo.GetVersion()));
    }

    private static void CopySources(DirectoryInfo source, string target)
    {
        Directory.CreateDirectory(target);
        foreach (var file in source.GetFiles())
            file.CopyTo(Path.Combine(target, file.Name));
        foreach (var folder in source.GetDirectories().Where(folder => folder.Name is not ("bin" or "obj" or "dist" or "node_modules")))
            CopySources(folder, Path.Combine(target, folder.Name));
    }

    // Outside the repository, a project also needs the versions that Directory.Packages.props sets for other packages.
    private void UsePackageReferences(string project)
    {
        var versions = XDocument
            .Load(Path.Combine(Repository.Root, "Directory.Packages.props"))
            .Descendants("PackageVersion")
            .ToDictionary(package => package.Attribute("Include")!.Value, package => package.Attribute("Version")!.Value);
        var text = ReferenceWithoutVersion()
            .Replace(File.ReadAllText(project), reference => $"{reference.Value} Version=\"{versions[reference.Groups[1].Value]}\"");
        File.WriteAllText(project, ReferenceToProject().Replace(text, reference => _referenceTo(reference.Groups[1].Value)));
    }

    /// <returns>The folders of the projects.</returns>
    private List<string> Create()
    {
        foreach (var program in ManualProgram.All)
        {
            foreach (var (file, text) in program.Files)
                Write(Path.Combine(program.Name, file), text);
            if (!File.Exists(Path.Combine(_folder, program.Name, $"{program.Name}.csproj")))
            {
                WriteProject(program.Name, program.Template, program.Package is null ? "" : _referenceTo(program.Package));
            }
        }

        return [.. ManualProgram.All.Select(program => program.Name)];
    }

    /// <summary>
    /// Creates a copy of the Blazor tutorial that contains all Razor examples of the manual. <c>PresenceView</c> runs on the server here;
    /// <see cref="AutoModeTests"/> runs it in WebAssembly.
    /// </summary>
    private void CreateComponents()
    {
        var program = ManualProgram.All.Single(program => program.Files.ContainsKey("App.razor"));
        var razor = Example.All.Where(example => example.Language == "razor").ToLookup(example => example.File is null);
        foreach (var component in razor[false])
            Write(Path.Combine(Components, Path.GetFileName(component.File!)), component.Text);
        Write(Path.Combine(Components, "ChatLine.cs"), Example.InGuide("chat-history.md")[0].Text);
        var snippets =
            string.Concat(razor[true].Select(piece => piece.Text))
            + """<PresenceTracker.PresenceView Topic="all" Key="@Name" @rendermode="InteractiveServer" />""";
        Write(
            Path.Combine(Components, "App.razor"),
            PresenceListElement().Replace(program.Files["App.razor"], snippets.Replace("$", "$$", StringComparison.Ordinal))
        );
        Write(
            Path.Combine(Components, "Program.cs"),
            program
                .Files["Program.cs"]
                .Replace($"using {program.Name};", $"using {Components};", StringComparison.Ordinal)
                .Replace("var app = ", "builder.Services.AddSignalR().AddPresence();\nvar app = ", StringComparison.Ordinal)
                .Replace("app.Run();", "app.MapPresenceHub();\napp.Run();", StringComparison.Ordinal)
        );
        WriteProject(
            Components,
            program.Template,
            string.Concat(new[] { program.Package!, "PresenceTracker.SignalR" }.Select(_referenceTo))
        );
    }

    public void Write(string file, string text)
    {
        var path = Path.Combine(_folder, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }

    private void WriteProject(string name, string template, string references) =>
        Write(
            Path.Combine(name, $"{name}.csproj"),
            $"""
            <Project Sdk="{(template == "web" ? "Microsoft.NET.Sdk.Web" : "Microsoft.NET.Sdk")}">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
              <ItemGroup>{references}</ItemGroup>
            </Project>
            """
        );

    /// <summary>An application may have types with the same names as ours. Our packages must not make them ambiguous.</summary>
    private void AddNamesakes(string program) =>
        Write(
            Path.Combine(program, "Namesakes.cs"),
            """
            using Mine.Models;

            namespace Mine.Models
            {
                public sealed class Owner;

                public sealed class PresenceHub;

                public sealed class Tracker;
            }

            namespace Mine.Pages
            {
                public static class Page
                {
                    public static (Owner Owner, PresenceHub Hub, Tracker Tracker) Types { get; } = (new(), new(), new());
                }
            }

            """
        );

    private Task BuildAsync(IEnumerable<string> programs)
    {
        var solution = Path.Combine(_folder, "Programs.slnx");
        var projects = programs.Select(program => $"""<Project Path="{program}/{Path.GetFileName(program)}.csproj" />""");
        File.WriteAllText(solution, $"<Solution>{string.Concat(projects)}</Solution>");

        // NuGet's audit is off, because its results change over time. The shared compiler halves the build time, but it keeps running and
        // would hold an output pipe open, so the output goes to a file.
        return ConsoleProcess.ExecuteAsync(
            "bash",
            [
                "-c",
                """out="$0.log"; dotnet build "$0" "$@" > "$out" 2>&1 || { cat "$out"; exit 1; }""",
                solution,
                "-warnaserror",
                "-p:NuGetAudit=false",
                "-p:UseSharedCompilation=true",
                "-nodeReuse:false",
                "--nologo",
                "-v",
                "q",
            ]
        );
    }

    [GeneratedRegex("<PresenceList [^>]*/>")]
    private static partial Regex PresenceListElement();

    [GeneratedRegex("""<ProjectReference Include="[^"]*/([\w.]+)\.csproj" />""")]
    private static partial Regex ReferenceToProject();

    [GeneratedRegex("""<PackageReference Include="([\w.]+)"(?= />)""")]
    private static partial Regex ReferenceWithoutVersion();
}
