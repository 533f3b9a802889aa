namespace PresenceTracker.EndToEndTests.Platforms;

/// <summary>A fixture with a Wine installation, and the Host published for Windows in <c>C:\PresenceTracker</c>.</summary>
public sealed class Wine : IAsyncLifetime
{
    public const string Program = @"C:\PresenceTracker\PresenceTracker.Host.exe";

    private readonly TestFolder _folder = new();

    private string[] Variables => [$"WINEPREFIX={Path.Combine(_folder.FullName, "prefix")}", "WINEDEBUG=-all"];

    public async Task InitializeAsync()
    {
        // The overrides keep Wine from downloading Mono and Gecko. They would also keep the runtime from loading its assemblies.
        await ExecuteAsync("env", "WINEDLLOVERRIDES=mscoree=;mshtml=", "wineboot", "-i");
        await ExecuteAsync("wine", "reg", "add", @"HKCU\Software\Wine", "/v", "Version", "/d", "win10", "/f");

        // With W^X, the runtime crashes under Wine. Services get their variables only from the registry.
        const string SystemVariables = @"HKLM\System\CurrentControlSet\Control\Session Manager\Environment";
        await ExecuteAsync("wine", "reg", "add", SystemVariables, "/v", "DOTNET_EnableWriteXorExecute", "/d", "0", "/f");
        await ExecuteAsync("wineserver", "--wait");

        // Without a persistent server, services would end with the last command. A command starts the service manager.
        await ExecuteAsync("wineserver", "--persistent");
        await ExecuteAsync("wine", "cmd", "/c", "exit");

        // A separate artifacts folder keeps the runtime identifier out of the repository's restore.
        await ConsoleProcess.ExecuteAsync(
            "dotnet",
            "publish",
            Path.Combine(Repository.Root, "PresenceTracker.Host"),
            "--runtime=win-x64",
            "--self-contained",
            $"--output={PathOf("PresenceTracker")}",
            $"--artifacts-path={Path.Combine(_folder.FullName, "artifacts")}",
            "--disable-build-servers"
        );
    }

    public async Task DisposeAsync()
    {
        await ExecuteAsync("sh", "-c", "wineserver --kill; wineserver --wait");
        _folder.Dispose();
    }

    /// <summary>Returns the Linux path of a file on drive C.</summary>
    internal string PathOf(string file) => Path.Combine(_folder.FullName, "prefix", "drive_c", file);

    /// <param name="folder">The working directory on drive C.</param>
    internal ConsoleProcess StartHost(string folder, params string[] arguments) =>
        new("env", ["-C", PathOf(folder), .. Variables, "wine", Program, .. arguments]);

    /// <summary>Runs a command that must succeed. Its output goes through a file, because Wine's background processes inherit it.</summary>
    internal Task<string> ExecuteAsync(params string[] command)
    {
        var output = Path.Combine(_folder.FullName, $"{Guid.NewGuid()}.log");
        return ConsoleProcess.ExecuteAsync(
            "env",
            [.. Variables, "sh", "-c", """command "$@" >"$0" 2>&1 </dev/null; status=$?; cat "$0"; exit $status""", output, .. command]
        );
    }
}
