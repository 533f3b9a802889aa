using System.Text.RegularExpressions;
using PresenceTracker.EndToEndTests.Packages;
using PresenceTracker.Tests.Docs;
using static PresenceTracker.Tests.Docs.CommandSyntaxTests;

namespace PresenceTracker.EndToEndTests.Platforms;

/// <summary>Pastes the commands that a new user meets first into each supported shell, with its default settings.</summary>
public sealed class PastedCommandTests : IDisposable
{
    private static readonly TimeSpan BuildTimeout = TimeSpan.FromMinutes(10);
    private static readonly string[] Shells = ["zsh", "pwsh"];

    private readonly TestFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Every_command_gets_the_same_arguments_in_each_shell()
    {
        using var programs = new TestFolder();
        foreach (var program in Commands.Select(command => command.Split(' ')[0]).Distinct())
            await ConsoleProcess.ExecuteAsync("chmod", "+x", programs.Write(program, "#!/bin/sh\nprintf '[%s]' \"$@\"\necho\n"));

        var expected = await ArgumentsAsync("bash");

        Assert.Equal(Commands.Count(), expected.Length);
        foreach (var shell in Shells)
            Assert.Equal(expected, await ArgumentsAsync(shell));

        async Task<string[]> ArgumentsAsync(string shell)
        {
            await using var terminal = Paste(shell, _folder.FullName, string.Join('\n', Commands), programs.FullName);
            return [.. Regex.Matches(await terminal.ReadToEndAsync(), @"\[.*\]").Select(line => line.Value)];
        }
    }

    /// <summary>Uses the ports that the README names, so they must be free.</summary>
    [Fact]
    public async Task The_server_the_demo_and_the_quick_start_run_from_a_clean_clone()
    {
        var clone = Path.Combine(_folder.FullName, "presence-tracker");
        await ConsoleProcess.ExecuteAsync("git", "clone", "--quiet", Repository.Root, clone);
        await UserPrograms.IsolatePackagesAsync(_folder.FullName, source: null);
        using var http = new HttpClient();
        foreach (var shell in Shells)
        {
            await ServeAsync(shell, clone, Block("--project PresenceTracker.Host"), "serves http://127.0.0.1:5000", async () =>
                Assert.Contains(
                    "\"alice\":{\"metas\":[{\"device\":\"phone\"",
                    await RunAsync(shell, clone, Block("curl ")),
                    StringComparison.Ordinal
                )
            );
            await ServeAsync(shell, clone, Block("--project samples/Demo"), "Three nodes are ready", async () =>
                Assert.Equal("ready", (string?)JsonNode.Parse(await http.GetStringAsync("http://127.0.0.1:5002/health/ready"))!["status"])
            );

            await RunAsync(shell, _folder.FullName, Block("dotnet pack"));
            var hello = Directory.CreateDirectory(Path.Combine(_folder.FullName, "Hello", "wwwroot")).Parent!;
            foreach (var (file, text) in ManualProgram.All.Single(program => program.Name == "Hello").Files)
                _folder.Write($"Hello/{file}", text);
            await ServeAsync(shell, _folder.FullName, Block("--project Hello --urls"), "Application started", async () =>
            {
                await using var ann = new HubConnectionBuilder().WithUrl("http://127.0.0.1:5100/hubs/presence").Build();
                await ann.StartAsync().InTime();
                await ann.InvokeAsync("Join", "lobby", "ann", null).InTime();
                using var script = await http.GetAsync(
                    "http://127.0.0.1:5100/_content/PresenceTracker.SignalR/presence-tracker-client/index.js"
                );
                Assert.Equal((HttpStatusCode.OK, true), (script.StatusCode, script.Headers.CacheControl?.NoCache));
            });
            hello.Delete(recursive: true);
        }

        static string Block(string part) =>
            Example
                .In("README.md")
                .Single(example => example.Language == "sh" && example.Text.Contains(part, StringComparison.Ordinal))
                .Text;
    }

    private async Task<string> RunAsync(string shell, string folder, string commands)
    {
        await using var terminal = Paste(shell, folder, commands);
        var printed = await terminal.ReadToEndAsync(BuildTimeout);
        Assert.True(await terminal.ExitedAsync() == 0, printed);
        return printed;
    }

    private async Task ServeAsync(string shell, string folder, string commands, string ready, Func<Task> check)
    {
        await using var terminal = Paste(shell, folder, commands);
        try
        {
            await terminal.PrintsAsync(ready, BuildTimeout);
            await check();
        }
        finally
        {
            terminal.InterruptGroup();
        }

        await terminal.ReadToEndAsync();
    }

    /// <summary>Runs commands in a new process group, with a copy of the NuGet settings. The first failure ends the shell.</summary>
    /// <param name="programs">A folder that replaces the search path for programs.</param>
    private ConsoleProcess Paste(string shell, string folder, string commands, string? programs = null)
    {
        var home = Path.Combine(_folder.FullName, $"home-{shell}");
        var settings = new FileInfo(
            Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget/NuGet/NuGet.Config")
        );
        if (!Directory.Exists(home) && settings.Exists)
            settings.CopyTo(Path.Combine(Directory.CreateDirectory(Path.Combine(home, ".nuget", "NuGet")).FullName, settings.Name));

        // Not for the shell itself, because PowerShell starts through dotnet.
        var setPath =
            programs is null ? ""
            : shell == "pwsh" ? $"$env:PATH = '{programs}'\n"
            : $"PATH='{programs}'\n";
        var script = _folder.Write("pasted.ps1", $"{setPath}{commands}\n");
        var command = shell switch
        {
            "zsh" => "zsh -f -i -e +Z -s <\"$0\"",
            "pwsh" => $$"""
                {{Path.Combine(Repository.Root, "artifacts", "powershell", "bin", "pwsh")}} -NoProfile -Command \
                  "\$ErrorActionPreference = 'Stop'; \$PSNativeCommandUseErrorActionPreference = \$true; . '$0'"
                """,
            _ => "bash -e <\"$0\"",
        };

        // Build servers would outlive the shell and keep its output open.
        string[] variables = [$"DOTNET_CLI_HOME={home}", "MSBUILDDISABLENODEREUSE=1", "UseSharedCompilation=false"];
        return new ConsoleProcess("setsid", ["env", "-C", folder, .. variables, "sh", "-c", $"exec {command}", script]);
    }
}
