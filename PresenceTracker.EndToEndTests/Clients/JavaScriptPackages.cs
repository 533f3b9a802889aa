namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>The package in <c>clients/js</c>, installed and built once, by the first test that needs it.</summary>
internal static class JavaScriptClient
{
    private static readonly Lazy<Task> Built = new(BuildAsync);

    public static string Folder { get; } = Path.Combine(Repository.Root, "clients", "js");

    public static string SupportFile(string name) => Path.Combine(Folder, "test", "support", name);

    public static Task BuiltAsync() => Built.Value;

    /// <summary>Runs a scenario of <c>real-server.js</c> against a hub that needs no token.</summary>
    public static async Task RunScenarioAsync(Uri hub, string scenario)
    {
        await BuiltAsync();
        await ConsoleProcess.ExecuteAsync(Expect.WaitTimeout, "node", SupportFile("real-server.js"), $"{hub}", "", scenario);
    }

    /// <summary>Runs npm in the package's folder. If npm fails, the test fails with its output.</summary>
    public static Task NpmAsync(params string[] arguments) => ConsoleProcess.ExecuteAsync("npm", ["--prefix", Folder, .. arguments]);

    private static async Task BuildAsync()
    {
        // An older installation lacks the packages that were added since.
        var wanted = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "package.json")))!["devDependencies"]!.AsObject();
        if (!wanted.All(package => Directory.Exists(Path.Combine(Folder, "node_modules", package.Key))))
        {
            await NpmAsync("ci", "--ignore-scripts");
        }

        await NpmAsync("run", "build");
    }
}

/// <summary>Third-party clients from npm, installed in <c>Scripts</c> by the first test that needs them.</summary>
internal static class ThirdPartyClients
{
    private static readonly Lazy<Task> Installed = new(InstallAsync);

    public static string Folder { get; } = Path.Combine(Repository.Root, "PresenceTracker.EndToEndTests", "Clients", "Scripts");

    public static Task InstalledAsync() => Installed.Value;

    private static async Task InstallAsync()
    {
        // An older installation lacks the packages that were added since.
        var wanted = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "package.json")))!["dependencies"]!.AsObject();
        if (!wanted.All(package => Directory.Exists(Path.Combine(Folder, "node_modules", package.Key))))
        {
            await ConsoleProcess.ExecuteAsync("npm", "ci", "--ignore-scripts", "--prefix", Folder);
        }
    }
}
