namespace PresenceTracker.EndToEndTests.Packages;

/// <summary>A project of <c>dotnet new</c> that references the tests' own assemblies, which is much quicker than packing them.</summary>
internal sealed class TemplateApplication : IDisposable
{
    private readonly TestFolder _folder = new();

    private TemplateApplication() { }

    public string Folder => _folder.FullName;

    /// <param name="template">The template's name and options.</param>
    public static async Task<TemplateApplication> CreateAsync(params string[] template)
    {
        var application = new TemplateApplication();
        await ConsoleProcess.ExecuteAsync(
            "dotnet",
            ["new", .. template, "--no-https", "--no-restore", "-n", "Site", "-o", application.Folder]
        );
        foreach (var name in (string[])["PresenceTracker", "PresenceTracker.Protocol", "PresenceTracker.SignalR", "Akka"])
            application.AddItem($"""<Reference Include="{name}" HintPath="{Path.Combine(AppContext.BaseDirectory, name)}.dll" />""");

        // Akka.NET needs it, and a plain reference does not copy it.
        application.AddItem("""<PackageReference Include="System.Configuration.ConfigurationManager" Version="11.0.1" />""");
        return application;
    }

    public void AddItem(string item) => InsertBefore("Site.csproj", "</Project>", $"<ItemGroup>{item}</ItemGroup>");

    /// <summary>Pastes an example into <c>Program.cs</c>, each part where a reader would put it.</summary>
    public void Paste(string example)
    {
        var lines = example.Split('\n');
        var (usings, code) = (lines.TakeWhile(IsUsing), lines.SkipWhile(IsUsing).ToList());
        InsertBefore("Program.cs", "var builder =", string.Join('\n', usings));
        InsertBefore("Program.cs", "var app =", string.Join('\n', code.TakeWhile(IsForBuilder)));
        InsertBefore("Program.cs", "app.Run();", string.Join('\n', code.SkipWhile(IsForBuilder)));

        static bool IsUsing(string line) => line.StartsWith("using ", StringComparison.Ordinal);
        static bool IsForBuilder(string line) => !line.StartsWith("app.", StringComparison.Ordinal);
    }

    public Task<string> BuildAsync() =>
        ConsoleProcess.ExecuteAsync("dotnet", "build", Folder, "-nodeReuse:false", "-p:NuGetAudit=false", "-p:RunAnalyzers=false");

    public ConsoleProcess Start(params string[] arguments) =>
        new(Path.Combine(Folder, "bin", "Debug", "net11.0", "Site.dll"), ["--contentRoot", Folder, .. arguments]);

    public void Dispose() => _folder.Dispose();

    public void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(Folder, file))!);
        _folder.Write(file, text);
    }

    public void InsertBefore(string file, string marker, string added)
    {
        var text = File.ReadAllText(Path.Combine(Folder, file));
        _folder.Write(file, text.Insert(text.IndexOf(marker, StringComparison.Ordinal), added + "\n"));
    }
}
