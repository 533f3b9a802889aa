namespace PresenceTracker.EndToEndTests.Clients;

/// <summary>
/// A TypeScript program in a temporary folder, with the packed <c>clients/js</c> installed. Disposing it deletes the folder.
/// </summary>
internal sealed class JavaScriptProgram : IDisposable
{
    private readonly TestFolder _folder = new();
    private readonly string _source;

    private JavaScriptProgram(string source) => _source = source;

    /// <summary>Where the package is installed.</summary>
    public string Package => Path.Combine(_folder.FullName, "node_modules", "presence-tracker-client");

    /// <param name="source">The name of a file in <c>clients/js/test/support</c>.</param>
    public static async Task<JavaScriptProgram> WithPackageAsync(string source)
    {
        var program = new JavaScriptProgram(source);
        try
        {
            await program.InstallAsync();
            return program;
        }
        catch
        {
            program.Dispose();
            throw;
        }
    }

    /// <summary>Compiles the program. Compiler errors fail the test.</summary>
    public Task CompileAsync() =>
        ConsoleProcess.ExecuteAsync(
            "node",
            Path.Combine(JavaScriptClient.Folder, "node_modules", "typescript", "lib", "tsc.js"),
            "--project",
            _folder.FullName
        );

    /// <returns>What the compiled program prints.</returns>
    public Task<string> RunAsync() =>
        ConsoleProcess.ExecuteAsync("node", Path.Combine(_folder.FullName, Path.ChangeExtension(_source, "js")));

    public void Dispose() => _folder.Dispose();

    private async Task InstallAsync()
    {
        await JavaScriptClient.NpmAsync("pack", "--ignore-scripts", "--pack-destination", _folder.FullName, JavaScriptClient.Folder);
        Directory.CreateDirectory(Package);
        await ConsoleProcess.ExecuteAsync(
            "tar",
            "-xzf",
            Directory.GetFiles(_folder.FullName, "*.tgz").Single(),
            "-C",
            Package,
            "--strip-components=1"
        );
        Directory.CreateSymbolicLink(
            Path.Combine(_folder.FullName, "node_modules", "@microsoft"),
            Path.Combine(JavaScriptClient.Folder, "node_modules", "@microsoft")
        );
        File.Copy(JavaScriptClient.SupportFile(_source), Path.Combine(_folder.FullName, _source));
        _folder.Write("package.json", """{ "type": "module" }""");
        _folder.Write(
            "tsconfig.json",
            """{ "compilerOptions": { "target": "ES2022", "module": "NodeNext", "strict": true, "skipLibCheck": true, "types": [] } }"""
        );
    }
}
